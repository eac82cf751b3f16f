# For "promtool test rules". Each case lists all alerts that fire, so a false alarm fails it too.
rule_files: [../../../config/deploy/alerts.yaml]
tests:
  - name: a healthy service with a short outage, a paused view and old counts raises nothing
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x80 0 1x20 }
      - { series: 'winnow_views{job="winnow", instance="a", state="broken"}', values: 0x100 }
      - { series: 'winnow_kafka_withheld_total{job="winnow", instance="a", reason="view_paused"}', values: 0+9x100 }
      - { series: 'winnow_kafka_withheld_total{job="winnow", instance="a", reason="group_unknown"}', values: 0x80 7x20 }
      - { series: 'winnow_view_records_left_out_total{job="winnow", instance="a", view="eu"}', values: 5x70 _x8 5x22 }
      - { series: 'winnow_view_lag{job="winnow", instance="a", view="eu"}', values: 900000-1000x100 }
      - { series: 'winnow_groups{job="winnow", instance="a", state="unmeasured"}', values: 1x100 }
      - { series: 'winnow_groups{job="winnow", instance="b", state="unmeasured"}', values: 0x100 }
      - { series: 'winnow_requests_total{job="winnow", instance="a", outcome="not_found"}', values: 0+9x100 }
      - { series: 'up{job="other", instance="c"}', values: 0x100 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[70m])', eval_time: 100m, exp_samples: [] }

  - name: a healthy group whose matches are rare raises nothing, although its lag grows
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x60 }
      - { series: 'winnow_view_lag{instance="a", view="eu", group="audit", partition="0"}', values: 200000+1000x60 }
      - { series: 'winnow_view_lag{instance="b", view="eu", group="audit", partition="0"}', values: 200000+1000x60 }
      - { series: 'winnow_view_match_lag{instance="a", view="eu", group="audit"}', values: 0x20 7 _x8 0x30 }
      - {
          series: 'winnow_group_lag{instance="a", topic="orders", group="audit", partition="1"}',
          values: 200000+1000x60,
        }
      - { series: 'winnow_group_match_lag{instance="a", topic="orders", group="audit"}', values: 0x60 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[60m])', eval_time: 60m, exp_samples: [] }

  - name: a growing lag fires for the group whose matches wait, and not for another on its view
    interval: 1m
    input_series:
      - { series: 'winnow_view_lag{instance="a", view="eu", group="audit", partition="0"}', values: 200000+1000x30 }
      - { series: 'winnow_view_lag{instance="a", view="eu", group="billing", partition="0"}', values: 200000+1000x30 }
      - { series: 'winnow_view_match_lag{instance="a", view="eu", group="audit"}', values: 0x30 }
      - { series: 'winnow_view_match_lag{instance="a", view="eu", group="billing"}', values: 5+1000x30 }
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="WinnowLagGrows", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{group="billing"}', value: 1 }]

  - name: a service that Prometheus doesn't know counts as down
    interval: 1m
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{alertname="WinnowDown"}', value: 1 }]

  - name: Winnow is down only when its last replica is
    interval: 1m
    input_series:
      - { series: 'up{job="shop-winnow", instance="a", pod="a"}', values: 0x30 }
      - { series: 'up{job="shop-winnow", instance="b", pod="b"}', values: 1x20 0x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="WinnowReplicaDown"}', value: 1 }]
      - expr: *firing
        eval_time: 24m
        exp_samples:
          - { labels: '{alertname="WinnowDown"}', value: 1 }
          - { labels: '{alertname="WinnowReplicaDown"}', value: 1 }

  - name: what two replicas report about one view or group fires once, also at offset 0
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_view_stuck_offset{instance="a", view="eu", partition="2"}', values: 12345678901x30 }
      - { series: 'winnow_view_stuck_offset{instance="b", view="eu", partition="2"}', values: 12345678901x30 }
      - { series: 'winnow_group_stuck_offset{instance="a", group="billing", partition="0"}', values: 0x30 }
      - { series: 'winnow_group_stuck_offset{instance="b", group="billing", partition="0"}', values: 0x30 }
      - { series: 'winnow_views{instance="a", state="broken"}', values: 1x30 }
      - { series: 'winnow_views{instance="b", state="broken"}', values: 1x30 }
      - { series: 'winnow_views{instance="a", state="unmeasured"}', values: 0x30 }
      - { series: 'winnow_groups{instance="a", state="unmeasured"}', values: 2x30 }
      - { series: 'winnow_view_lag{instance="a", view="eu", group="audit"}', values: 200000+1000x30 }
      - { series: 'winnow_view_lag{instance="b", view="eu", group="audit"}', values: 200000+1000x30 }
      - { series: 'winnow_group_lag{instance="a", topic="orders", group="billing"}', values: 200000+1000x30 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="WinnowViewStuck"}', value: 1 }
          - { labels: '{alertname="WinnowGroupStuck"}', value: 1 }
          - { labels: '{alertname="WinnowViewBroken"}', value: 1 }
          - { labels: '{alertname="WinnowLagUnknown"}', value: 1 }
          - { labels: '{alertname="WinnowLagGrows"}', value: 2 }
    alert_rule_test:
      - alertname: WinnowViewStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, view: eu, partition: '2' }
            exp_annotations:
              summary: Partition 2 of the view eu is stuck at offset 12345678901
              description: Its consumers get no further. "winnow view show eu" says why, and how to get past it.

  - name: views that are stuck at one record fire one alert
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_view_stuck_offset{instance="a", view="acme", partition="2"}', values: 7x30 }
      - { series: 'winnow_view_stuck_offset{instance="a", view="birch", partition="2"}', values: 7x30 }
      - { series: 'winnow_view_stuck_offset{instance="a", view="cedar", partition="2"}', values: 7x30 }
      - { series: 'winnow_view_stuck_offset{instance="a", view="eu", partition="2"}', values: 9x30 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="WinnowViewsStuckTogether"}', value: 1 }
          - { labels: '{alertname="WinnowViewStuck"}', value: 1 }

  - name: the first record that is left out fires, and so do later ones
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x60 }
      - { series: 'winnow_view_records_left_out_total{instance="a", view="eu"}', values: _x50 1x10 }
      - { series: 'winnow_group_records_left_out_total{instance="a", group="billing"}', values: 1x50 2x10 }
    promql_expr_test:
      - { expr: *firing, eval_time: 45m, exp_samples: [] }
      - expr: *firing
        eval_time: 55m
        exp_samples: [{ labels: '{alertname="WinnowRecordsLeftOut"}', value: 2 }]

  - name: a broker's stuck reader and its left-out record each fire for a quarter of an hour
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x60 }
      - { series: 'winnow_scan_pages_stuck_total{instance="a", stop="fault"}', values: 0x20 1x40 }
      - { series: 'winnow_shard_records_left_out_total{instance="a", reason="malformed"}', values: 0x20 1x40 }
    promql_expr_test:
      - { expr: *firing, eval_time: 15m, exp_samples: [] }
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="WinnowScansStuck"}', value: 1 }
          - { labels: '{alertname="WinnowScansLeaveRecordsOut"}', value: 1 }
      - { expr: *firing, eval_time: 40m, exp_samples: [] }

  - name: records that scans leave out fire once for each shard, also with a shard's first record
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x90 }
      - {
          series: 'winnow_shard_records_left_out_total{instance="a", shard="mqtt", reason="malformed"}',
          values: 0+7x90,
        }
      - {
          series: 'winnow_shard_records_left_out_total{instance="a", shard="log", reason="malformed"}',
          values: _x50 1x40,
        }
    promql_expr_test:
      - {
          expr: &shards 'count by (alertname, shard) (ALERTS{alertstate="firing"})',
          eval_time: 45m,
          exp_samples: &mqtt [{ labels: '{alertname="WinnowScansLeaveRecordsOut", shard="mqtt"}', value: 1 }],
        }
      - expr: *shards
        eval_time: 55m
        exp_samples:
          - { labels: '{alertname="WinnowScansLeaveRecordsOut", shard="mqtt"}', value: 1 }
          - { labels: '{alertname="WinnowScansLeaveRecordsOut", shard="log"}', value: 1 }
      - { expr: *shards, eval_time: 70m, exp_samples: *mqtt }

  - name: a shard with mostly invalid scans or lasting refused filters fires, and one with a few mistakes doesn't
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="invalid", result="ok"}', values: 50x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="invalid", result="invalid"}', values: 0+60x30 }
      - { series: 'winnow_shard_filters_refused_total{instance="a", shard="sparse"}', values: 0+60x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="healthy", result="ok"}', values: 0+60x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="healthy", result="invalid"}', values: 0+1x30 }
      - { series: 'winnow_shard_filters_refused_total{instance="a", shard="healthy"}', values: 0x17 5x13 }
    promql_expr_test:
      - expr: *shards
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="WinnowScansRefused", shard="invalid"}', value: 1 }
          - { labels: '{alertname="WinnowScansRefused", shard="sparse"}', value: 1 }

  - name: a shard whose scans keep ending at their deadline fires, whatever their status, and a rare or brief delay doesn't
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="stopped", result="ok"}', values: 0+60x30 }
      - { series: 'winnow_shard_scans_late_total{instance="a", shard="stopped"}', values: 0+3x30 }
      - { series: 'winnow_shard_scans_total{instance="b", shard="retried", result="failed"}', values: 0+6x30 }
      - { series: 'winnow_shard_scans_late_total{instance="b", shard="retried"}', values: 0+6x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="rare", result="ok"}', values: 0+6000x30 }
      - { series: 'winnow_shard_scans_late_total{instance="a", shard="rare"}', values: 0+1x30 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="brief", result="ok"}', values: 0+6x30 }
      - { series: 'winnow_shard_scans_late_total{instance="a", shard="brief"}', values: 0x10 6+6x7 48x12 }
      - { series: 'winnow_shard_scans_total{instance="a", shard="idle", result="ok"}', values: 9x30 }
      - { series: 'winnow_shard_scans_late_total{instance="a", shard="idle"}', values: 9x30 }
    promql_expr_test:
      - expr: *shards
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="WinnowScansLate", shard="stopped"}', value: 1 }
          - { labels: '{alertname="WinnowScansLate", shard="retried"}', value: 1 }

  - name: health checks that fail during restarts fire nothing, but those of a replica that stays unready do
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x50 }
      - { series: 'winnow_requests_total{instance="a", route="readyz", outcome="ok"}', values: 0+55x25 1375x25 }
      - { series: 'winnow_requests_total{instance="a", route="readyz", outcome="unavailable"}', values: 0+5x50 }
    promql_expr_test:
      - { expr: *firing, eval_time: 24m, exp_samples: [] }
      - { expr: *firing, eval_time: 48m, exp_samples: [{ labels: '{alertname="WinnowRequestsFail"}', value: 1 }] }

  - name: lasting trouble of a replica fires
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_kafka_withheld_total{instance="a", reason="schema_pending"}', values: 0+60x30 }
      - { series: 'winnow_catalog_reads_total{instance="a", kind="lookup", outcome="failed"}', values: 0+60x30 }
      - { series: 'winnow_group_status_age_seconds{instance="a"}', values: 0+60x30 }
      - { series: 'winnow_group_status_age_seconds{instance="b"}', values: 0+60x30 }
      - { series: 'winnow_group_status_age_seconds{instance="c"}', values: 400x30 }
      - { series: 'winnow_groups{instance="c", state="ok"}', values: 10000x30 }
      - { series: 'winnow_requests_total{instance="a", route="scan", outcome="source_corrupt"}', values: 0+1x30 }
      - { series: 'winnow_admission_refused_total{instance="a", reason="event_loop"}', values: 0+1x30 }
      - { series: 'winnow_worker_restarts_total{instance="a", reason="killed"}', values: 0x15 1x15 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="WinnowConsumersWait"}', value: 1 }
          - { labels: '{alertname="WinnowCatalogFails"}', value: 2 }
          - { labels: '{alertname="WinnowRequestsFail"}', value: 1 }
          - { labels: '{alertname="WinnowOverloaded"}', value: 1 }
          - { labels: '{alertname="WinnowWorkerReplaced"}', value: 1 }

  - name: a full replica gets one piece of advice on what to scale
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="idle"}', values: 1x30 }
      - { series: 'winnow_cpu_cores{instance="idle"}', values: 4x30 }
      - { series: 'winnow_workers{instance="idle", state="busy"}', values: 2x30 }
      - { series: 'process_cpu_seconds_total{instance="idle"}', values: 0+1x30 }
      - { series: 'winnow_main_thread_busy_seconds_total{instance="idle"}', values: 0+3x30 }
      - { series: 'winnow_worker_busy_seconds_total{instance="idle"}', values: 0+1x30 }
      - { series: 'winnow_cpu_cores{instance="pool"}', values: 4x30 }
      - { series: 'winnow_workers{instance="pool", state="busy"}', values: 2x30 }
      - { series: 'process_cpu_seconds_total{instance="pool"}', values: 0+126x30 }
      - { series: 'winnow_main_thread_busy_seconds_total{instance="pool"}', values: 0+12x30 }
      - { series: 'winnow_worker_busy_seconds_total{instance="pool"}', values: 0+114x30 }
      - { series: 'winnow_cpu_cores{instance="main"}', values: 4x30 }
      - { series: 'winnow_workers{instance="main", state="busy"}', values: 2x30 }
      - { series: 'process_cpu_seconds_total{instance="main"}', values: 0+87x30 }
      - { series: 'winnow_main_thread_busy_seconds_total{instance="main"}', values: 0+57x30 }
      - { series: 'winnow_worker_busy_seconds_total{instance="main"}', values: 0+30x30 }
      - { series: 'winnow_cpu_cores{instance="both"}', values: 4x30 }
      - { series: 'winnow_workers{instance="both", state="busy"}', values: 2x30 }
      - { series: 'process_cpu_seconds_total{instance="both"}', values: 0+171x30 }
      - { series: 'winnow_main_thread_busy_seconds_total{instance="both"}', values: 0+57x30 }
      - { series: 'winnow_worker_busy_seconds_total{instance="both"}', values: 0+114x30 }
      - { series: 'winnow_cpu_cores{instance="limit"}', values: 2.5x30 }
      - { series: 'winnow_workers{instance="limit", state="busy"}', values: 2x30 }
      - { series: 'process_cpu_seconds_total{instance="limit"}', values: 0+147x30 }
      - { series: 'winnow_main_thread_busy_seconds_total{instance="limit"}', values: 0+57x30 }
      - { series: 'winnow_worker_busy_seconds_total{instance="limit"}', values: 0+114x30 }
      - { series: 'winnow_cpu_cores{instance="crowded"}', values: 64x30 }
      - { series: 'winnow_workers{instance="crowded", state="busy"}', values: 2x30 }
      - { series: 'process_cpu_seconds_total{instance="crowded"}', values: 0+60x30 }
      - { series: 'winnow_main_thread_busy_seconds_total{instance="crowded"}', values: 0+57x30 }
      - { series: 'winnow_worker_busy_seconds_total{instance="crowded"}', values: 0+114x30 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="WinnowPoolFull", instance="pool"}', value: 1 }
          - { labels: '{alertname="WinnowMainThreadFull", instance="main"}', value: 1 }
          - { labels: '{alertname="WinnowMainThreadFull", instance="both"}', value: 1 }
          - { labels: '{alertname="WinnowLacksCpu", instance="limit"}', value: 1 }
          - { labels: '{alertname="WinnowLacksCpu", instance="crowded"}', value: 1 }

  - name: a slow read of the catalog every two minutes raises nothing
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x20 }
      - { series: 'winnow_catalog_up{instance="a"}', values: 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 }
      - series: 'winnow_catalog_reads_total{instance="a", kind="confirmation", outcome="failed"}'
        values: &slow 0 1 1 2 2 3 3 4 4 5 5 6 6 7 7 8 8 9 9 10 10
      - { series: 'winnow_catalog_reads_total{instance="a", kind="confirmation", outcome="ok"}', values: 0+20x20 }
      - { series: 'winnow_kafka_withheld_total{instance="a", reason="catalog_unavailable"}', values: *slow }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: [] }

  - name: a replica that alone has lost the catalog fires once, also without readers
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x20 }
      - { series: 'winnow_catalog_up{instance="a"}', values: 1 0x20 }
      - { series: 'winnow_catalog_up{instance="b"}', values: 1x20 }
      - { series: 'winnow_views{instance="a", state="unmeasured"}', values: 0 3x20 }
      - { series: 'winnow_views{instance="b", state="unmeasured"}', values: 0x20 }
      - { series: 'winnow_catalog_reads_total{instance="a", kind="lookup", outcome="failed"}', values: 0x5 10+10x15 }
      - { series: 'winnow_kafka_withheld_total{instance="a", reason="catalog_unavailable"}', values: 0x5 8+8x15 }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: [{ labels: '{alertname="WinnowCatalogFails"}', value: 1 }]
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="WinnowCatalogFails"}', value: 1 }
          - { labels: '{alertname="WinnowConsumersWait"}', value: 1 }

  - name: a certificate of a year fires 21 days before its end, once for all replicas
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_certificate_start_seconds{instance="a", setting="kafka.broker"}', values: -30000000x30 }
      - { series: 'winnow_certificate_end_seconds{instance="a", setting="kafka.broker"}', values: 1815000x30 }
      - { series: 'winnow_certificate_start_seconds{instance="b", setting="kafka.broker"}', values: -30000000x30 }
      - { series: 'winnow_certificate_end_seconds{instance="b", setting="kafka.broker"}', values: 1815000x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="WinnowCertificateEnds"}', value: 1 }]

  - name: a certificate of an hour fires only when its renewal is overdue, and still after its end
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x160 }
      - { series: 'winnow_certificate_start_seconds{instance="a"}', values: 0x39 2400x39 4800x80 }
      - { series: 'winnow_certificate_end_seconds{instance="a"}', values: 3600x39 6000x39 8400x80 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS[130m])', eval_time: 130m, exp_samples: [] }
      - expr: *firing
        eval_time: 136m
        exp_samples: [{ labels: '{alertname="WinnowCertificateEnds"}', value: 1 }]
      - expr: *firing
        eval_time: 155m
        exp_samples: [{ labels: '{alertname="WinnowCertificateEnds"}', value: 1 }]

  - name: a renewal that keeps failing fires, and a pair that is briefly apart doesn't
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_renewal_failing{instance="a", setting="kafka.tls_cert"}', values: 0x30 }
      - { series: 'winnow_renewal_failing{instance="a", setting="kafka.broker"}', values: 0 1 1 0x9 1x17 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[12m])', eval_time: 12m, exp_samples: [] }
      - expr: *firing
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="WinnowRenewalFails"}', value: 1 }]

  - name: an open base fires once for all replicas, but no other condition does, and no ACL that comes soon
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_view_conditions{instance="a", code="open_base"}', values: 0x9 2x20 }
      - { series: 'winnow_view_conditions{instance="b", code="open_base"}', values: 0x10 2x19 }
      - { series: 'winnow_view_conditions{instance="a", code="no_acl"}', values: 1x3 0x26 }
      - { series: 'winnow_view_conditions{instance="a", code="acls_not_checked"}', values: 1x30 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[14m])', eval_time: 14m, exp_samples: [] }
      - expr: *firing
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="WinnowViewNotPrivate"}', value: 1 }]

  - name: schema drift that ends within five minutes raises nothing
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_view_drifted{instance="a", view="eu", code="schema_drift"}', values: _x5 1x3 stale }
      - { series: 'winnow_view_conditions{instance="a", code="schema_drift"}', values: 0x4 1x3 0x20 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: [] }

  - name: schema drift fires once for each view and group, also while that of another still fires
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x40 }
      - { series: 'winnow_view_drifted{instance="a", view="eu", code="schema_drift"}', values: 1x24 stale }
      - { series: 'winnow_view_drifted{instance="b", view="eu", code="schema_drift"}', values: 1x24 stale }
      - { series: 'winnow_view_drifted{instance="a", view="us", code="schema_drift"}', values: _x10 1x30 }
      - { series: 'winnow_view_conditions{instance="a", code="schema_drift"}', values: 1x9 2x14 1x15 }
      - { series: 'winnow_view_conditions{instance="b", code="schema_drift"}', values: 1x24 0x15 }
      - {
          series: 'winnow_group_drifted{instance="a", topic="t", group="audit", code="schema_drift"}',
          values: _x25 1x15,
        }
      - { series: 'winnow_groups{instance="a", state="drifted"}', values: 0x24 1x15 }
    promql_expr_test:
      - expr: &drifted count by (view, group) (ALERTS{alertstate="firing", alertname="WinnowSchemaDrift"})
        eval_time: 14m
        exp_samples: [{ labels: '{view="eu"}', value: 1 }]
      - expr: *drifted
        eval_time: 15m
        exp_samples: [{ labels: '{view="eu"}', value: 1 }, { labels: '{view="us"}', value: 1 }]
      - expr: *drifted
        eval_time: 30m
        exp_samples: [{ labels: '{view="us"}', value: 1 }, { labels: '{group="audit"}', value: 1 }]
      - { expr: *firing, eval_time: 30m, exp_samples: [{ labels: '{alertname="WinnowSchemaDrift"}', value: 2 }] }

  - name: schema drift in a further field of a view adds an alert, and the first alert keeps firing
    interval: 1m
    input_series:
      - { series: 'winnow_view_drifted{instance="a", view="eu", code="schema_drift"}', values: 2x9 3x80 }
    promql_expr_test:
      - expr: &fields count by (field) (ALERTS{alertstate="firing", alertname="WinnowSchemaDrift"})
        eval_time: 14m
        exp_samples: [{ labels: '{}', value: 1 }]
      - expr: *fields
        eval_time: 15m
        exp_samples: [{ labels: '{}', value: 1 }, { labels: '{field="another"}', value: 1 }]
      - { expr: *fields, eval_time: 75m, exp_samples: [{ labels: '{}', value: 1 }] }

  - name: a line of the audit that can't be written fires
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x30 }
      - { series: 'winnow_audit_write_failures_total{instance="a", output="file"}', values: 0x15 1x15 }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="WinnowAuditFails"}', value: 1 }]

  - name: connections fire before they run out and while they are refused, but not for a broker's restart
    interval: 1m
    input_series:
      - { series: 'up{job="winnow", instance="a"}', values: 1x50 }
      - { series: 'winnow_kafka_connections{instance="a"}', values: 50x15 90x10 50x25 }
      - { series: 'winnow_kafka_connections_max{instance="a"}', values: 100x50 }
      - { series: 'winnow_kafka_connections_refused_total{instance="a", reason="broker_unreachable"}', values: 0+9x50 }
      - {
          series: 'winnow_kafka_connections_refused_total{instance="a", reason="broker_closed"}',
          values: 0 3x29 4+1x20,
        }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[15m])', eval_time: 15m, exp_samples: [] }
      - expr: *firing
        eval_time: 24m
        exp_samples: [{ labels: '{alertname="WinnowConnectionsRunOut"}', value: 1 }]
      - expr: *firing
        eval_time: 45m
        exp_samples: [{ labels: '{alertname="WinnowConnectionsRefused"}', value: 1 }]
