# Prometheus alerts for Winnow (docs/operating/monitoring.md). The name of the scrape job must contain "winnow".
#
# Every replica reports all views and groups, so the rules drop "instance" and "pod" and fire once for all replicas.
groups:
  - name: winnow
    rules:
      - alert: WinnowDown
        expr: max without (instance, pod) (up{job=~".*winnow.*"}) == 0 or absent(up{job=~".*winnow.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No replica of Winnow can be scraped
          description: If it is down, its consumers get no records. If it runs, check that Prometheus has a key with the grant "admin".

      - alert: WinnowReplicaDown
        expr: up{job=~".*winnow.*"} == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The replica {{ $labels.instance }} can't be scraped
          description: Read its log. "winnow config check" finds settings that keep it from starting.

      - alert: WinnowViewsStuckTogether
        expr: count_values without (view) ("stuck_at", max without (instance, pod) (winnow_view_stuck_offset)) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: At least {{ $value }} views are stuck at offset {{ $labels.stuck_at }} of partition {{ $labels.partition }}
          description: Their consumers get no further. "winnow kafka check" says why, and how to get them all past it.

      # It leaves out the views of the alert above.
      - alert: WinnowViewStuck
        expr: |
          max without (instance, pod) (winnow_view_stuck_offset) and ignoring (stuck_at) (
            count_values without () ("stuck_at", max without (instance, pod) (winnow_view_stuck_offset))
            unless ignoring (view)
            count_values without (view) ("stuck_at", max without (instance, pod) (winnow_view_stuck_offset)) > 1
          )
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Partition {{ $labels.partition }} of the view {{ $labels.view }} is stuck at offset {{ $value | printf "%.0f" }}
          description: Its consumers get no further. "winnow view show {{ $labels.view }}" says why, and how to get past it.

      - alert: WinnowGroupStuck
        expr: max without (instance, pod) (winnow_group_stuck_offset)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The group {{ $labels.group }} is stuck at offset {{ $value | printf "%.0f" }} of {{ $labels.topic }}, partition {{ $labels.partition }}
          description: Its consumers get no further. "winnow group show {{ $labels.stream }} {{ $labels.topic }} {{ $labels.group }}" says why, and how to get past it.

      - alert: WinnowViewBroken
        expr: max without (instance, pod) (winnow_views{state="broken"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Views that are broken: {{ $value }}"
          description: '"winnow view list" names them, and "winnow view show NAME" says what to do.'

      - alert: WinnowViewNotPrivate
        expr: max without (instance, pod) (winnow_view_conditions{code=~"open_base|no_acl|no_authorizer"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Private views whose records others may be able to read ({{ $labels.code }}): {{ $value }}"
          description: '"winnow view list" names them, and "winnow view show NAME" says how to close them.'

      # No other alert can see this: a filter that has gone silent leaves no match lag. Each view and group has its own
      # alert, so one that keeps firing hides no other. If a further field of the same view or group drifts, the second
      # part adds an alert for an hour.
      - alert: WinnowSchemaDrift
        expr: |
          max without (instance, pod) (winnow_view_drifted or winnow_group_drifted)
          or label_replace(max without (instance, pod) (
            winnow_view_drifted > min_over_time(winnow_view_drifted[1h]) or winnow_group_drifted > min_over_time(winnow_group_drifted[1h])
          ), "field", "another", "", "")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Records have changed in {{ or $labels.field "a" }} field that {{ or $labels.view $labels.group "a view or group" }} tests or hides
          description: Matches may be missed, or wrong records or hidden fields delivered. "winnow kafka check" names the field, and says what to do.

      # A stuck partition has its own alert, and somebody meant to pause a view or a revision. A slow catalog, worker or
      # broker holds a fetch back now and then, but a client that really waits is counted at least every 10 s.
      - alert: WinnowConsumersWait
        expr: |
          sum without (instance, pod) (rate(winnow_kafka_withheld_total{reason=~"catalog_unavailable|overloaded|stalled"}[5m])) > 0.05
          or sum without (instance, pod) (rate(winnow_kafka_withheld_total{reason!~"stuck|view_paused|revision_disabled|catalog_unavailable|overloaded|stalled"}[5m])) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The Kafka listener holds records back ({{ $labels.reason }})
          description: Most clients see no error while they wait. The log names their view, group or client id.

      # A reader's series begins with its first such record, and increase() doesn't see that step.
      - alert: WinnowRecordsLeftOut
        expr: |
          sum without (instance, pod) (
            increase(winnow_view_records_left_out_total[15m]) > 0
            or increase(winnow_group_records_left_out_total[15m]) > 0
            or (winnow_view_records_left_out_total unless last_over_time(winnow_view_records_left_out_total[1h] offset 15m))
            or (winnow_group_records_left_out_total unless last_over_time(winnow_group_records_left_out_total[1h] offset 15m))
          )
        labels: { severity: warning }
        annotations:
          summary: Records for {{ or $labels.view $labels.group }} are left out ({{ $labels.reason }})
          description: The filter didn't say no to them, and the log has advice. A record that you skip counts too. This ends 15 minutes after the last one.

      # These four are for callers of POST /v1/scan that bring their own filter, such as brokers.
      - alert: WinnowScansStuck
        expr: sum without (instance, pod) (increase(winnow_scan_pages_stuck_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: Scans end at a record that their reader can't pass ({{ $labels.stop }})
          description: The log's lines with "stop":"{{ $labels.stop }}" name the shard, topic, partition and offset. The reader can start after that offset. For fault, it can also set fault_policy to drop, and must then start at an offset in place of its continuation. For oversized_record, it can set large_records. This ends 15 minutes after the last such page.

      # A shard's series begins with its first such record, and increase() doesn't see that step.
      - alert: WinnowScansLeaveRecordsOut
        expr: |
          sum without (instance, pod) (
            increase(winnow_shard_records_left_out_total[15m]) > 0
            or (winnow_shard_records_left_out_total unless last_over_time(winnow_shard_records_left_out_total[1h] offset 15m))
          )
        labels: { severity: warning }
        annotations:
          summary: Scans{{ with $labels.shard }} of the shard {{ . }}{{ end }} leave records out ({{ $labels.reason }})
          description: The filter didn't say no to them. The log's lines with "left_out" name the shard, topic and partition. If that is usual for this shard, as with empty messages, silence its shard and reason. This ends 15 minutes after the last one.

      # A sparse scan gets 200 although it refuses filters.
      - alert: WinnowScansRefused
        expr: |
          (
            sum without (instance, pod, result) (rate(winnow_shard_scans_total{result="invalid"}[5m]))
            > sum without (instance, pod, result) (rate(winnow_shard_scans_total{result="ok"}[5m]))
          )
          or sum without (instance, pod) (rate(winnow_shard_filters_refused_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Most scans of the shard {{ $labels.shard }} are invalid, or some of its filters keep being refused
          description: Their readers get no records. The log's lines of this shard with a status of 400 name the "field". A sparse scan logs "refused_filters", and tells its caller in "refused".

      # A caller that sends one scan at a time is never refused and never queues, and keeps only one worker busy. So no
      # other alert sees it fall behind. One late scan may be followed by many short ones that finish its records.
      - alert: WinnowScansLate
        expr: |
          sum without (instance, pod) (rate(winnow_shard_scans_late_total[5m]))
          / sum without (instance, pod, result) (rate(winnow_shard_scans_total[5m])) > 0.01
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the scans of the shard {{ $labels.shard }} end at their deadline"
          description: Their caller is probably falling behind. Follow WinnowLacksCpu, WinnowMainThreadFull or WinnowPoolFull if one fires. Otherwise more workers won't help, because a scan uses only one. The caller should divide its filters or partitions among several scans, and send those at once.

      # Lag counts rejected records too, so it grows for a healthy group whose matches are rare.
      - alert: WinnowLagGrows
        expr: |
          max without (instance, pod) (
            (winnow_view_lag > 100000 and deriv(winnow_view_lag[15m]) > 0)
            or (winnow_group_lag > 100000 and deriv(winnow_group_lag[15m]) > 0)
          )
          unless ignoring (partition) max without (instance, pod) (winnow_view_match_lag or winnow_group_match_lag) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The group {{ $labels.group }} falls behind on {{ or $labels.view $labels.topic }}, partition {{ $labels.partition }}
          description: Matches wait for it, or its match lag isn't measured. In that case, a client that commits only its matches has lag whenever they are rare.

      - alert: WinnowLagUnknown
        expr: min without (instance, pod) (winnow_views{state="unmeasured"}) > 0 or min without (instance, pod) (winnow_groups{state="unmeasured"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: No replica can measure the lag of some views or groups
          description: '"winnow view show NAME" and "winnow group list" say why.'

      # A single slow read counts as failed, so most reads must fail. The last line is for a replica that has no
      # figures of groups, because its measurement of them is overdue.
      - alert: WinnowCatalogFails
        expr: |
          winnow_catalog_up == 0
          or sum without (kind, outcome) (rate(winnow_catalog_reads_total{outcome="failed"}[2m]))
            > 0.5 * sum without (kind, outcome) (rate(winnow_catalog_reads_total[2m]))
          or (winnow_group_status_age_seconds unless ignoring (state) winnow_groups)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: The replica {{ $labels.instance }} can't read its catalog, or can't finish measuring the groups
          description: Filtered consumers wait while the catalog is down, and lag isn't measured. With catalog.grace, ordinary views go on until that is over, and may miss a change or pause.

      # Health checks fail for a moment at each restart, so they count only if most of a replica's do.
      - alert: WinnowRequestsFail
        expr: |
          sum without (instance, pod) (
            rate(winnow_requests_total{outcome=~"backend|source_corrupt|unavailable"}[5m]) > 0
            unless rate(winnow_requests_total{route="readyz"}[5m])
              < ignoring (outcome) group_left rate(winnow_requests_total{route="readyz",outcome="ok"}[5m])
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Requests to {{ $labels.route }} keep failing with {{ $labels.outcome }}
          description: '"backend" is a bug in Winnow, "source_corrupt" a damaged log, and "unavailable" mostly a broker or registry that is down.'

      - alert: WinnowOverloaded
        expr: sum without (instance, pod) (rate(winnow_admission_refused_total{reason!="draining"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Winnow keeps refusing requests ({{ $labels.reason }})
          description: Follow WinnowLacksCpu, WinnowMainThreadFull or WinnowPoolFull if one fires. Otherwise add replicas for "event_loop", add memory for "memory", and raise the limits in [admission] for other reasons. winnow_shard_refused_total names the shards.

      # What to scale (docs/operating/sizing.md). A thread that waits for a core looks busy, and more workers are
      # no use behind a full main thread. So each of the three alerts gives way to those before it.
      - record: winnow:busy_threads:rate5m
        expr: rate(winnow_main_thread_busy_seconds_total[5m]) + rate(winnow_worker_busy_seconds_total[5m])

      - record: winnow:cpu_shortage:ratio
        expr: |
          rate(process_cpu_seconds_total[5m]) / winnow_cpu_cores > 0.8
          or (winnow:busy_threads:rate5m - rate(process_cpu_seconds_total[5m])) / clamp_min(winnow:busy_threads:rate5m, 1) > 0.3

      - alert: WinnowLacksCpu
        expr: winnow:cpu_shortage:ratio
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The replica {{ $labels.instance }} is short of CPU time
          description: Raise its CPU request and limit, or give it a machine with more free cores. More workers won't help. If it has cores to spare, its workers may be waiting for a store's disk.

      - alert: WinnowMainThreadFull
        expr: rate(winnow_main_thread_busy_seconds_total[5m]) > 0.8 unless winnow:cpu_shortage:ratio
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The main thread of the replica {{ $labels.instance }} is {{ $value | humanizePercentage }} busy
          description: Add replicas, and for views divide the brokers between them. More workers won't help.

      - alert: WinnowPoolFull
        expr: |
          rate(winnow_worker_busy_seconds_total[5m]) / sum without (state) (winnow_workers) > 0.8
          unless rate(winnow_main_thread_busy_seconds_total[5m]) > 0.8
          unless winnow:cpu_shortage:ratio
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The pool of the replica {{ $labels.instance }} is {{ $value | humanizePercentage }} busy
          description: Raise pool.workers, and restart the replica. Give it a core for each worker. In the Helm chart, a higher CPU request does both.

      - alert: WinnowConnectionsRunOut
        expr: winnow_kafka_connections / winnow_kafka_connections_max > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The replica {{ $labels.instance }} uses {{ $value | humanizePercentage }} of kafka.connections_max
          description: '"winnow kafka top --sort connections" shows who holds them. Raise that setting, or set kafka.user_connections_max.'

      # A broker that restarts is unreachable, and closes a few connections.
      - alert: WinnowConnectionsRefused
        expr: increase(winnow_kafka_connections_refused_total{reason!="broker_unreachable"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Kafka clients of the replica {{ $labels.instance }} are refused ({{ $labels.reason }})
          description: '"winnow kafka top --sort connections" shows who holds the connections. For broker_closed, check max.connections.per.ip on the brokers.'

      - alert: WinnowWorkerReplaced
        expr: increase(winnow_worker_restarts_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: The replica {{ $labels.instance }} replaced a worker ({{ $labels.reason }})
          description: The scan that it ran failed and can be continued. For "killed", check that the replica gets the CPU time for its workers.

      # Tools renew well before this: cert-manager with a third of the life left, and Strimzi with 30 days.
      - alert: WinnowCertificateEnds
        expr: |
          min without (instance, pod) (
            winnow_certificate_end_seconds - time()
            < clamp_max((winnow_certificate_end_seconds - winnow_certificate_start_seconds) / 8, 21 * 86400)
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The certificate {{ $labels.subject }} of {{ $labels.setting }} has {{ $value | humanizeDuration }} left
          description: Renew it in {{ $labels.file }}, which Winnow loads by itself. If it is a CA that nobody uses any more, remove it.

      - alert: WinnowRenewalFails
        expr: winnow_renewal_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The replica {{ $labels.instance }} can't load the change of {{ $labels.setting }}
          description: The log says why. Faulty keys don't work, old certificates or permissions stay in use, and a restart may fail.

      - alert: WinnowAuditFails
        expr: increase(winnow_audit_write_failures_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: The replica {{ $labels.instance }} can't write its audit to the {{ $labels.output }}
          description: Lines that the file doesn't take go to the log, and those that the log doesn't take are lost. Check the disk, and what reads the log.
