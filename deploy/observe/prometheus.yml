# Prometheus for a Rescind cluster. One job is one cluster: the rules compare the
# nodes of a job with each other. Name your own targets.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules.yml

scrape_configs:
  - job_name: rescind
    static_configs:
      - targets: [node1:8080, node2:8080, node3:8080]
  # Replicas come and go, so DNS lists them. The port is that of RESCIND_ADMIN_ADDR.
  - job_name: replicas
    dns_sd_configs:
      - {names: [replica], type: A, port: 9000, refresh_interval: 10s}
