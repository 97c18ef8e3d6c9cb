# promtool test rules infra/prometheus/rules.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  # A range without a leader.
  - interval: 1m
    input_series:
      - { series: 'holdfast_raft_ranges_leaderless{instance="n1"}', values: '0 2x10' }
      - { series: 'holdfast_node_peers_connected{instance="n1"}', values: '1x11' }
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastRangeWithoutLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'Ranges have no leader. Writes and strong reads of their keys fail.'
              runbook_url: docs/operations/runbooks/range-without-leader.md
  # One of five nodes is cut off, and later a second one fails.
  - interval: 1m
    input_series:
      - { series: 'holdfast_raft_ranges_under_replicated{instance="n1"}', values: '4x20' }
      - { series: 'holdfast_raft_ranges_under_replicated{instance="n2"}', values: '6x20' }
      - { series: 'holdfast_raft_ranges_unavailable{instance="n1"}', values: '0x14 2x5' }
      - { series: 'holdfast_raft_ranges_unavailable{instance="n2"}', values: '6x20' }
    alert_rule_test:
      - { eval_time: 12m, alertname: HoldfastRangesUnavailable, exp_alerts: [] }
      - eval_time: 12m
        alertname: HoldfastRangesUnderReplicated
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: '4 ranges have fewer live replicas than configured.'
              runbook_url: docs/operations/runbooks/ranges-under-replicated.md
      - eval_time: 18m
        alertname: HoldfastRangesUnavailable
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: '2 ranges have lost the majority of their replicas.'
              runbook_url: docs/operations/runbooks/range-without-leader.md
  # A node without connections knows no leader, but the others serve.
  - interval: 1m
    input_series:
      - { series: 'holdfast_raft_ranges_leaderless{instance="n1"}', values: '6x10' }
      - { series: 'holdfast_node_peers_connected{instance="n1"}', values: '0x10' }
      - { series: 'holdfast_node_ready{instance="n1"}', values: '0x10' }
      - { series: 'holdfast_node_ready{instance="n2"}', values: '1x5 0x5' }
    alert_rule_test:
      - { eval_time: 4m, alertname: HoldfastRangeWithoutLeader, exp_alerts: [] }
      - eval_time: 9m
        alertname: HoldfastRangeWithoutLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'Ranges have no leader. Writes and strong reads of their keys fail.'
              runbook_url: docs/operations/runbooks/range-without-leader.md
  # Node 1 of five cannot connect to node 2. Later, the third replica of their ranges dies.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_info{instance="n1", node="1"}', values: '1x10' }
      - { series: 'holdfast_node_link_down{instance="n1", node="1", peer="2"}', values: '1x10' }
      - { series: 'holdfast_node_peers_connected{instance="n1"}', values: '3x10' }
      - { series: 'holdfast_raft_ranges_leaderless{instance="n1"}', values: '2x10' }
      - { series: 'holdfast_raft_ranges_under_replicated{instance="n1"}', values: '0x5 2x4' }
      - { series: 'holdfast_node_info{instance="n2", node="2"}', values: '1x10' }
      - { series: 'holdfast_node_link_down{instance="n2", node="2", peer="1"}', values: '0x10' }
      - { series: 'holdfast_node_peers_connected{instance="n2"}', values: '4x10' }
      - { series: 'holdfast_raft_ranges_leaderless{instance="n2"}', values: '2x10' }
      - { series: 'holdfast_raft_ranges_under_replicated{instance="n2"}', values: '0x5 2x4' }
    alert_rule_test:
      - { eval_time: 4m, alertname: HoldfastRangeWithoutLeader, exp_alerts: [] }
      - eval_time: 4m
        alertname: HoldfastNodeLinkDown
        exp_alerts:
          - exp_labels: { instance: 'n1', node: '1', peer: '2', severity: warning }
            exp_annotations:
              summary: 'Node 1 cannot reach node 2, which is alive.'
              runbook_url: docs/operations/runbooks/link-down.md
      - eval_time: 9m
        alertname: HoldfastRangeWithoutLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'Ranges have no leader. Writes and strong reads of their keys fail.'
              runbook_url: docs/operations/runbooks/range-without-leader.md
  # Two of a hundred requests fail.
  - interval: 1m
    input_series:
      - {
          series: 'http_server_request_duration_seconds_count{job="holdfast-gateway", http_route="/v1/x", http_response_status_code="200"}',
          values: '0+98x20',
        }
      - {
          series: 'http_server_request_duration_seconds_count{job="holdfast-gateway", http_route="/v1/x", http_response_status_code="503"}',
          values: '0+2x20',
        }
      - {
          series: 'http_server_request_duration_seconds_count{job="holdfast-gateway", http_route="/readyz", http_response_status_code="200"}',
          values: '0+1000x20',
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastRequestsFailing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: '2% of the requests fail.'
              runbook_url: docs/operations/runbooks/requests-failing.md
  # No node is scraped.
  - interval: 1m
    input_series:
      - { series: 'other', values: '1x20' }
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastMetricsMissing
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'No data node is scraped. The cluster is down, or unobserved.'
              runbook_url: docs/operations/runbooks/metrics-missing.md
  # A process is down.
  - interval: 1m
    input_series:
      - { series: 'up{job="holdfast-node", instance="n1"}', values: '1 0x10' }
      - { series: 'up{job="other", instance="x"}', values: '0x10' }
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastProcessDown
        exp_alerts:
          - exp_labels: { job: 'holdfast-node', instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'n1 (holdfast-node) does not answer.'
              runbook_url: docs/operations/runbooks/process-down.md
  # A gateway has no connection to a node, another one lost it for a minute.
  - interval: 1m
    input_series:
      - { series: 'holdfast_client_nodes_connected{job="holdfast-gateway", instance="g1"}', values: '3 0x10' }
      - {
          series: 'holdfast_client_nodes_connected{job="holdfast-gateway", instance="g2"}',
          values: '3 0 3x10',
        }
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNodesUnreachable
        exp_alerts:
          - exp_labels: { job: 'holdfast-gateway', instance: 'g1', severity: warning }
            exp_annotations:
              summary: 'g1 (holdfast-gateway) has no connection to a data node.'
              runbook_url: docs/operations/runbooks/nodes-unreachable.md
  # A gateway is cut from one node.
  - interval: 1m
    input_series:
      - { series: 'holdfast_client_link_relayed{instance="g1", peer="1"}', values: '0 1x5' }
      - { series: 'holdfast_client_link_relayed{instance="g1", peer="2"}', values: '0x6' }
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastGatewayLinkDown
        exp_alerts:
          - exp_labels: { instance: 'g1', peer: '1', severity: warning }
            exp_annotations:
              summary: 'g1 reaches node 1 only through another node.'
              runbook_url: docs/operations/runbooks/link-down.md
  # A node is not ready.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_ready{instance="n1"}', values: '1 0x10' }
      - { series: 'holdfast_node_ready{instance="n2"}', values: '1x10' }
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNodeNotReady
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'n1 runs but does not serve all ranges.'
              runbook_url: docs/operations/runbooks/node-not-ready.md
  # Leaders change often.
  - interval: 1m
    input_series:
      - { series: 'holdfast_raft_leaderships_total{instance="n1"}', values: '0+1x30' }
      - { series: 'holdfast_raft_ranges_led{instance="n1"}', values: '1x30' }
      - { series: 'holdfast_raft_ranges_led{instance="n2"}', values: '0x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastLeadershipUnstable
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'Ranges change their leader 10 times in ten minutes.'
              runbook_url: docs/operations/runbooks/leadership-unstable.md
  # A replica is behind.
  - interval: 1m
    input_series:
      - { series: 'holdfast_raft_lag_entries{instance="n1"}', values: '30000x10' }
      - { series: 'holdfast_raft_lag_entries{instance="n2"}', values: '0x10' }
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastReplicaLags
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'A replica of a range that n1 leads is 30k entries behind.'
              runbook_url: docs/operations/runbooks/replica-lags.md
  # Slow requests.
  - interval: 1m
    input_series:
      - {
          series: 'http_server_request_duration_seconds_bucket{job="holdfast-gateway", http_route="/v1/keyspaces/:keyspace/keys/*", le="0.256"}',
          values: '0+90x30',
        }
      - {
          series: 'http_server_request_duration_seconds_bucket{job="holdfast-gateway", http_route="/v1/keyspaces/:keyspace/keys/*", le="0.512"}',
          values: '0+100x30',
        }
      - {
          series: 'http_server_request_duration_seconds_bucket{job="holdfast-gateway", http_route="/v1/keyspaces/:keyspace/keys/*", le="+Inf"}',
          values: '0+100x30',
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastRequestsSlow
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'One request in a hundred for a single key takes more than 486.4ms.'
              runbook_url: docs/operations/runbooks/requests-slow.md
  # A disk stalls, and the alert outlasts the end of its node.
  - interval: 1m
    input_series:
      - series: holdfast_node_disk_oldest_operation_seconds{instance="n1"}
        values: 0 40 stale
      - series: holdfast_node_disk_oldest_operation_seconds{instance="n2"}
        values: 0 2 0 0
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastDiskStalled
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1 }
            exp_annotations:
              summary: The disk of n1 has stalled.
              runbook_url: docs/operations/runbooks/disk-stalled.md
  # One node stays slow, and another one recovers.
  - interval: 1m
    input_series:
      - series: holdfast_node_slow{instance="n1",cause="disk"}
        values: 1 1 1 1
      - series: holdfast_node_slow{instance="n2",cause="pauses"}
        values: 1 1 0 0
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastNodeSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1, cause: disk }
            exp_annotations:
              summary: The node n1 is much slower than its peers because of its disk.
              runbook_url: docs/operations/runbooks/node-slow.md
  # A slow disk.
  - interval: 1m
    input_series:
      - { series: 'holdfast_log_sync_duration_seconds_bucket{instance="n1", le="0.128"}', values: '0+90x30' }
      - { series: 'holdfast_log_sync_duration_seconds_bucket{instance="n1", le="0.256"}', values: '0+100x30' }
      - { series: 'holdfast_log_sync_duration_seconds_bucket{instance="n1", le="+Inf"}', values: '0+100x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastLogSyncSlow
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'The disk of n1 needs up to 243.2ms for a sync.'
              runbook_url: docs/operations/runbooks/log-sync-slow.md
  # Writes stall.
  - interval: 1m
    input_series:
      - { series: 'holdfast_engine_stalled_seconds_total{instance="n1"}', values: '0+6x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastWritesStall
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'Writes on n1 wait for compaction 10% of the time.'
              runbook_url: docs/operations/runbooks/writes-stall.md
  # A busy event loop.
  - interval: 1m
    input_series:
      - {
          series: 'nodejs_eventloop_active_seconds_total{job="holdfast-gateway", instance="g1"}',
          values: '0+57x30',
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastEventLoopBusy
        exp_alerts:
          - exp_labels: { instance: 'g1', job: 'holdfast-gateway', severity: warning }
            exp_annotations:
              summary: 'g1 (holdfast-gateway) uses 95% of its processor.'
              runbook_url: docs/operations/runbooks/event-loop-busy.md
  # A full disk.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_disk_full{instance="n1"}', values: '1x10' }
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastDiskFull
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: critical }
            exp_annotations:
              summary: 'The disk of n1 is full. It refuses writes.'
              runbook_url: docs/operations/runbooks/disk-full.md
  # A disk that fills up.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_disk_free_bytes{instance="n1"}', values: '20x40' }
      - { series: 'holdfast_node_disk_size_bytes{instance="n1"}', values: '100x40' }
    alert_rule_test:
      - eval_time: 30m
        alertname: HoldfastDiskFillsUp
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: '20% of the disk of n1 are free.'
              runbook_url: docs/operations/runbooks/disk-full.md
  # Little heap.
  - interval: 1m
    input_series:
      - { series: 'nodejs_heap_size_used_bytes{job="holdfast-node", instance="n1"}', values: '95x30' }
      - { series: 'nodejs_heap_size_limit_bytes{job="holdfast-node", instance="n1"}', values: '100x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastMemoryLow
        exp_alerts:
          - exp_labels: { instance: 'n1', job: 'holdfast-node', severity: warning }
            exp_annotations:
              summary: 'n1 (holdfast-node) has used 95% of its heap.'
              runbook_url: docs/operations/runbooks/memory-low.md
  # A certificate near its end.
  - interval: 1m
    input_series:
      - { series: 'holdfast_tls_certificate_expiry_timestamp_seconds{instance="n1"}', values: '867600x90' }
      - { series: 'holdfast_tls_certificate_expiry_timestamp_seconds{instance="g1"}', values: '8676000x90' }
      - { series: 'holdfast_https_certificate_expiry_timestamp_seconds{instance="g1"}', values: '90000x90' }
      - {
          series: 'holdfast_tls_certificate_not_before_timestamp_seconds{instance="n1"}',
          values: '-30000000x90',
        }
      - {
          series: 'holdfast_tls_certificate_not_before_timestamp_seconds{instance="g1"}',
          values: '-90000000x90',
        }
      - {
          series: 'holdfast_https_certificate_not_before_timestamp_seconds{instance="g1"}',
          values: '-7000000x90',
        }
    alert_rule_test:
      - eval_time: 1h
        alertname: HoldfastCertificateExpires
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'The certificate of n1 expires in 10d 0h 0m 0s.'
              runbook_url: docs/operations/runbooks/certificate-expires.md
          - exp_labels: { instance: 'g1', severity: warning }
            exp_annotations:
              summary: 'The certificate of g1 expires in 1d 0h 0m 0s.'
              runbook_url: docs/operations/runbooks/certificate-expires.md
  # Certificates for one day: that of n1 is due for its renewal after 16 hours, and that of g1 has missed it.
  - interval: 1m
    input_series:
      - {
          series: 'holdfast_tls_certificate_not_before_timestamp_seconds{instance="n1"}',
          values: '-57000x10',
        }
      - { series: 'holdfast_tls_certificate_expiry_timestamp_seconds{instance="n1"}', values: '29400x10' }
      - {
          series: 'holdfast_https_certificate_not_before_timestamp_seconds{instance="g1"}',
          values: '-71400x10',
        }
      - { series: 'holdfast_https_certificate_expiry_timestamp_seconds{instance="g1"}', values: '15000x10' }
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastCertificateExpires
        exp_alerts:
          - exp_labels: { instance: 'g1', severity: warning }
            exp_annotations:
              summary: 'The certificate of g1 expires in 4h 0m 0s.'
              runbook_url: docs/operations/runbooks/certificate-expires.md
  # One gateway cannot write the audit log, and another fills it.
  - interval: 1m
    input_series:
      - { series: 'holdfast_audit_failing{instance="g1"}', values: '1x60' }
      - { series: 'holdfast_audit_failing{instance="g2"}', values: '0x60' }
      - { series: 'holdfast_audit_head_sequence{instance="g1"}', values: '0+60x60' }
      - { series: 'holdfast_audit_head_sequence{instance="g2"}', values: '0+300x60' }
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastAuditLogFails
        exp_alerts:
          - exp_labels: { instance: 'g1', severity: warning }
            exp_annotations:
              summary: 'g1 cannot write the audit log.'
              runbook_url: docs/operations/runbooks/audit-log.md
      - eval_time: 50m
        alertname: HoldfastAuditLogGrows
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The audit log grows by 5 records per second.'
              runbook_url: docs/operations/runbooks/audit-log.md
  # Damage without a repair.
  - interval: 1m
    input_series:
      - { series: 'holdfast_engine_damaged_spans{instance="n1"}', values: '2x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastDataDamaged
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: critical }
            exp_annotations:
              summary: 'n1 has 2 damaged parts that no other replica has repaired.'
              runbook_url: docs/operations/runbooks/data-damaged.md
  # One stopped replica stays, and another is replaced at once.
  - interval: 1m
    input_series:
      - { series: 'holdfast_raft_replica_stopped_entry{instance="n1",range="5"}', values: '12345678x10' }
      - { series: 'holdfast_raft_replica_stopped_entry{instance="n2",range="6"}', values: '_ _ 7 stale' }
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastReplicaStopped
        exp_alerts:
          - exp_labels: { instance: 'n1', range: '5', severity: critical }
            exp_annotations:
              summary: 'Range 5 has stopped at entry 12345678 of its log on n1.'
              runbook_url: docs/operations/runbooks/replica-stopped.md
  # A wrong clock.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_clock_agreed{instance="n1"}', values: '0x10' }
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastClockDisagrees
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'The time of n1 differs from that of the majority. It leads no range.'
              runbook_url: docs/operations/runbooks/clock-disagrees.md
  # An old backup.
  - interval: 1m
    input_series:
      - { series: 'holdfast_backup_age_seconds', values: '259200x90' }
    alert_rule_test:
      - eval_time: 80m
        alertname: HoldfastBackupOld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The last backup is 3d 0h 0m 0s old.'
              runbook_url: docs/operations/runbooks/backup-old.md
  # A cluster that has never had a backup.
  - interval: 1m
    input_series:
      - { series: 'holdfast_backup_missing_seconds', values: '259200x90' }
    alert_rule_test:
      - { eval_time: 80m, alertname: HoldfastBackupOld, exp_alerts: [] }
      - eval_time: 80m
        alertname: HoldfastBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The cluster has had no backup for 3d 0h 0m 0s.'
              runbook_url: docs/operations/runbooks/backup-old.md
  # The log backup has stopped.
  - interval: 1m
    input_series:
      - { series: 'holdfast_backup_log_lag_seconds', values: '600x20' }
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastBackupLogBehind
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The log backup is 10m 0s behind.'
              runbook_url: docs/operations/runbooks/backup-log-behind.md
  # A backup that was never proven.
  - interval: 1m
    input_series:
      - { series: 'holdfast_backup_age_seconds', values: '3600x400' }
    alert_rule_test:
      - eval_time: 390m
        alertname: HoldfastBackupUnproven
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'No backup was restored and compared in the last two weeks.'
              runbook_url: docs/operations/runbooks/backup-unproven.md
  # A failed job.
  - interval: 1m
    input_series:
      - { series: 'holdfast_jobs_attempts_total{kind="backup", state="failed"}', values: '0x5 1x20' }
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastJobsFailing
        exp_alerts:
          - exp_labels: { kind: 'backup', severity: warning }
            exp_annotations:
              summary: 'A job of the kind backup has failed.'
              runbook_url: docs/operations/runbooks/jobs-failing.md
  # A webhook that stops accepting requests, and one with a few failures.
  - interval: 1m
    input_series:
      - {
          series: 'holdfast_webhook_requests_total{keyspace="shop", queue="a", outcome="delivered"}',
          values: '9x30',
        }
      - {
          series: 'holdfast_webhook_requests_total{keyspace="shop", queue="a", outcome="failed"}',
          values: '0+5x30',
        }
      - {
          series: 'holdfast_webhook_requests_total{keyspace="shop", queue="b", outcome="delivered"}',
          values: '0+50x30',
        }
      - {
          series: 'holdfast_webhook_requests_total{keyspace="shop", queue="b", outcome="failed"}',
          values: '0+5x30',
        }
    alert_rule_test:
      - { eval_time: 5m, alertname: HoldfastWebhookFailing }
      - eval_time: 20m
        alertname: HoldfastWebhookFailing
        exp_alerts:
          - exp_labels: { keyspace: shop, queue: a, severity: warning }
            exp_annotations:
              summary: 'Most requests to the webhook of the queue a in shop fail.'
              runbook_url: docs/operations/runbooks/webhook-failing.md
  # A lock that no decision ends.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_oldest_lock_seconds{instance="n1"}', values: '0 0 0 60 120 180 240' }
    alert_rule_test:
      - { eval_time: 2m, alertname: HoldfastTransactionStuck }
      - eval_time: 5m
        alertname: HoldfastTransactionStuck
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'A transaction has locked keys for 3m 0s. Their reads and writes wait, and so do watches.'
              runbook_url: docs/operations/runbooks/transaction-stuck.md
  # An exception.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_exceptions_total{instance="n1", step="read"}', values: '0x5 1x20' }
    alert_rule_test:
      - eval_time: 9m
        alertname: HoldfastUnexpectedExceptions
        exp_alerts:
          - exp_labels: { instance: 'n1', severity: warning }
            exp_annotations:
              summary: 'n1 has ended requests because of an error in Holdfast.'
              runbook_url: docs/operations/runbooks/unexpected-exceptions.md
  # A change feed falls behind, and then fails.
  - interval: 1m
    input_series:
      - { series: 'holdfast_producer_lag_seconds{instance="n1", kind="feed"}', values: '0+60x20' }
      - { series: 'holdfast_producers{instance="n1", kind="feed", state="failed"}', values: '0x19 1' }
    alert_rule_test:
      - { eval_time: 9m, alertname: HoldfastFeedBehind }
      - { eval_time: 15m, alertname: HoldfastFeedFailed }
      - eval_time: 15m
        alertname: HoldfastFeedBehind
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A change feed is more than five minutes behind.
              runbook_url: docs/operations/runbooks/feed-behind.md
      - eval_time: 20m
        alertname: HoldfastFeedFailed
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: A change feed has stopped, so its consumers miss changes.
              runbook_url: docs/operations/runbooks/feed-behind.md
  # A feed waits for another owner, and later a webhook does.
  - interval: 1m
    input_series:
      - { series: 'holdfast_producers{instance="n1", kind="feed", state="paused"}', values: '0 1 0 0' }
      - { series: 'holdfast_webhooks_without_owner{instance="g1"}', values: '0 0 0 1' }
    alert_rule_test:
      - { eval_time: 2m, alertname: HoldfastOwnerEnded }
      - eval_time: 1m
        alertname: HoldfastOwnerEnded
        exp_alerts: &owner-ended
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: A change feed or a webhook is paused, because its API key has ended.
              runbook_url: docs/operations/runbooks/owner-ended.md
      - { eval_time: 3m, alertname: HoldfastOwnerEnded, exp_alerts: *owner-ended }
  # Refused connections.
  - interval: 1m
    input_series:
      - { series: 'holdfast_node_connections_refused_total{instance="n1", reason="tls"}', values: '0+60x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastConnectionsRefused
        exp_alerts:
          - exp_labels: { instance: 'n1', reason: 'tls', severity: warning }
            exp_annotations:
              summary: 'n1 refuses connections: tls.'
              runbook_url: docs/operations/runbooks/connections-refused.md
  # A healthy cluster is quiet, also after a restart of one node.
  - interval: 1m
    input_series:
      - { series: 'up{job="holdfast-node", instance="n1"}', values: '1x5 0 1x30' }
      - { series: 'holdfast_node_ready{instance="n1"}', values: '1x5 _ 0 1x30' }
      - { series: 'holdfast_node_ready{instance="n2"}', values: '1x37' }
      - { series: 'holdfast_node_peers_connected{instance="n1"}', values: '2x5 _ 2x30' }
      - { series: 'holdfast_raft_ranges_leaderless{instance="n1"}', values: '0x5 _ 6 0x29' }
      - { series: 'holdfast_raft_ranges_led{instance="n1"}', values: '1x5 _ 0x30' }
      - { series: 'holdfast_raft_ranges_led{instance="n2"}', values: '0x5 1x31' }
      - { series: 'holdfast_raft_leaderships_total{instance="n2"}', values: '0x5 1x31' }
    alert_rule_test:
      - { eval_time: 7m, alertname: HoldfastProcessDown }
      - { eval_time: 8m, alertname: HoldfastNodeNotReady }
      - { eval_time: 7m, alertname: HoldfastRangeWithoutLeader }
      - { eval_time: 15m, alertname: HoldfastLeadershipUnstable }
      - { eval_time: 15m, alertname: HoldfastMetricsMissing }
  # A replica of leaderless keyspaces is away for more than an hour.
  - interval: 1m
    input_series:
      - { series: 'holdfast_leaderless_hint_age_seconds{instance="n1", peer="2"}', values: '0+60x90' }
    alert_rule_test:
      - { eval_time: 60m, alertname: HoldfastLeaderlessReplicaAway, exp_alerts: [] }
      - eval_time: 70m
        alertname: HoldfastLeaderlessReplicaAway
        exp_alerts:
          - exp_labels: { severity: warning, peer: '2' }
            exp_annotations:
              summary: 'Node 2 has missed writes to leaderless keyspaces for 1h 10m 0s.'
              runbook_url: docs/operations/runbooks/leaderless-replica-away.md
  # A schedule that falls behind, one that has stopped, and punctual ones.
  - interval: 1m
    input_series:
      - { series: 'holdfast_producer_lag_seconds{instance="a", kind="schedule"}', values: '0+60x10' }
      - { series: 'holdfast_producers{instance="b", kind="schedule", state="failed"}', values: '0 0 1x8' }
      - { series: 'holdfast_producer_lag_seconds{instance="c", kind="schedule"}', values: '1x10' }
      - { series: 'holdfast_producers{instance="c", kind="schedule", state="running"}', values: '5x10' }
    alert_rule_test:
      - { eval_time: 2m, alertname: HoldfastScheduleLate }
      - eval_time: 6m
        alertname: HoldfastScheduleLate
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'A schedule is late or has stopped, as a reports.'
              runbook_url: docs/operations/runbooks/schedule-late.md
          - exp_labels: { instance: b, severity: warning }
            exp_annotations:
              summary: 'A schedule is late or has stopped, as b reports.'
              runbook_url: docs/operations/runbooks/schedule-late.md
  # The clock of one gateway is eleven minutes ahead.
  - interval: 1m
    input_series:
      - series: holdfast_client_clock_offset_seconds{instance="gateway-1"}
        values: 660x10
      - series: holdfast_client_clock_offset_seconds{instance="gateway-2"}
        values: 0x10
    alert_rule_test:
      - eval_time: 6m
        alertname: HoldfastGatewayClockWrong
        exp_alerts:
          - exp_labels: { severity: warning, instance: gateway-1 }
            exp_annotations:
              summary: The clock of gateway-1 has an offset of 660 s from the time of the cluster.
              runbook_url: docs/operations/runbooks/gateway-clock-wrong.md
  # A restore drill has failed, during an upgrade.
  - interval: 1m
    input_series:
      - { series: 'holdfast_health_findings{kind="drill-failed", level="warning"}', values: 1x20 }
      - { series: 'holdfast_health_findings{kind="mixed-versions", level="note"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 16m
        alertname: HoldfastUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, kind: drill-failed }
            exp_annotations:
              summary: The health check reports drill-failed.
              runbook_url: docs/operations/runbooks/unhealthy.md
