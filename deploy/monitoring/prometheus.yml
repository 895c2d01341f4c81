# An example for Prometheus: one job for each cluster, with the admin ports of all its nodes.
# Set admin.listen on the nodes, because by default only their own machine reaches that port.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: roster
    # For a secured cluster, with the token of a user who has the role monitor (docs/operations/security.md).
    # A password works too, with basic_auth.
    #scheme: https
    #tls_config: {ca_file: ca.pem}
    #authorization: {credentials_file: token}
    static_configs:
      - targets: ["roster-1:9094", "roster-2:9094", "roster-3:9094"]
