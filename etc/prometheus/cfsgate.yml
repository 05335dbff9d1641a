# What Prometheus needs to watch a cluster: a part for its prometheus.yml. On each node the daemon answers at
# the address of `metrics-listen` in /etc/cfsgate/cfsgate.conf. See /usr/share/doc/cfsgate/monitoring.md.
rule_files:
  - cfsgate-alerts.yml

scrape_configs:
  - job_name: cfsgate
    scrape_interval: 15s
    static_configs:
      - targets: ["192.0.2.1:9152", "192.0.2.2:9152", "192.0.2.3:9152"]
