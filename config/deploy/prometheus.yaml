# The Prometheus of compose.yaml. A service with keys also needs `authorization` here (see docs/operating/monitoring.md),
# and one with TLS needs `scheme` and `tls_config` (see docs/operating/deploy.md).
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: winnow
    static_configs:
      - targets: ['winnow:7373']
