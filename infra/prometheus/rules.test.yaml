# promtool test rules infra/prometheus/rules.test.yaml
# tests/acceptance/deployment/alerts.spec.ts adds a test for each alert that follows a finding.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  # Nothing is scraped but another service.
  - interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="shop-1"}', values: 0x10 }
    alert_rule_test:
      - { eval_time: 6m, alertname: HoldfastProcessDown, exp_alerts: [] }
      - eval_time: 6m
        alertname: HoldfastMetricsMissing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: &missing
              summary: No data node is scraped, or no admin app reports the health. The cluster is down, or unobserved.
              runbook_url: docs/operations/runbooks/metrics-missing.md
  # Of three clusters, one has lost its admin app, and the check of another hangs.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_ready{cluster="well"}', values: 1x10 }
      - { series: 'holdfast_health_age_seconds{cluster="well"}', values: 0x10 }
      - { series: 'holdfast_node_ready{cluster="lost"}', values: 1x10 }
      - { series: 'up{cluster="lost", job="holdfast-admin", instance="a1"}', values: 0x10 }
      - { series: 'holdfast_node_ready{cluster="hanging"}', values: 1x10 }
      - { series: 'holdfast_health_age_seconds{cluster="hanging"}', values: 0+60x10 }
    alert_rule_test:
      - eval_time: 7m
        alertname: HoldfastMetricsMissing
        exp_alerts:
          - { exp_labels: { severity: critical, cluster: lost }, exp_annotations: *missing }
          - { exp_labels: { severity: critical, cluster: hanging }, exp_annotations: *missing }
      - eval_time: 3m
        alertname: HoldfastProcessDown
        exp_alerts:
          - exp_labels: { severity: warning, cluster: lost, job: holdfast-admin, instance: a1 }
            exp_annotations:
              summary: a1 (holdfast-admin) does not answer.
              runbook_url: docs/operations/runbooks/process-down.md
  # A note raises no alert.
  - interval: 1m
    input_series:
      - { series: 'holdfast_health_findings{kind="dead-letters", level="warning"}', values: 1x20 }
      - { series: 'holdfast_health_findings{kind="mixed-versions", level="note"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 16m
        alertname: HoldfastUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, kind: dead-letters }
            exp_annotations:
              summary: The health check reports dead-letters.
              runbook_url: docs/operations/runbooks/unhealthy.md
