# Alert rules for Prometheus. Each alert has a page in docs/operations/runbooks; set the base address of your copy with
# sed 's#docs/operations/#https://…/docs/operations/#'. `severity: critical` needs a reaction at once, `warning` during the day.
# The jobs of the scrape configuration begin with "holdfast"; a label `cluster` keeps several clusters apart.
# Other services export the metrics that do not begin with `holdfast_` too, so each use of one selects these jobs.
groups:
  - name: holdfast-availability
    rules:
      - alert: HoldfastRangeWithoutLeader
        # A node that no other node can reach knows no leader either, but the others serve its ranges.
        # The same holds for both ends of a link that is down, as long as all replicas are alive.
        expr: |
          max by (cluster) (
            (holdfast_raft_ranges_leaderless and holdfast_node_peers_connected > 0)
              unless on (cluster, instance) (
                holdfast_node_info
                  and on (cluster, node) (holdfast_node_link_down > 0 or label_replace(holdfast_node_link_down > 0, "node", "$1", "peer", "(.*)"))
                  and on (cluster, instance) holdfast_raft_ranges_under_replicated == 0
              )
          ) > 0
            or (sum by (cluster) (holdfast_node_ready) == 0)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: Ranges have no leader. Writes and strong reads of their keys fail.
          runbook_url: docs/operations/runbooks/range-without-leader.md
      - alert: HoldfastRangesUnavailable
        # A node that is cut off takes all others for dead, so the most hopeful node counts.
        expr: min by (cluster) (holdfast_raft_ranges_unavailable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} ranges have lost the majority of their replicas.'
          runbook_url: docs/operations/runbooks/range-without-leader.md
      - alert: HoldfastRangesUnderReplicated
        expr: min by (cluster) (holdfast_raft_ranges_under_replicated) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} ranges have fewer live replicas than configured.'
          runbook_url: docs/operations/runbooks/ranges-under-replicated.md
      - alert: HoldfastRequestsFailing
        expr: |
          sum by (cluster) (rate(http_server_request_duration_seconds_count{job=~"holdfast.*", http_route=~"/(v1/|kv/|dynamodb).*", http_response_status_code=~"5.."}[5m]))
            / sum by (cluster) (rate(http_server_request_duration_seconds_count{job=~"holdfast.*", http_route=~"/(v1/|kv/|dynamodb).*"}[5m])) > 0.01
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests fail.'
          runbook_url: docs/operations/runbooks/requests-failing.md
      - alert: HoldfastMetricsMissing
        expr: absent(holdfast_node_ready)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No data node is scraped. The cluster is down, or unobserved.
          runbook_url: docs/operations/runbooks/metrics-missing.md
      - alert: HoldfastProcessDown
        expr: up{job=~"holdfast.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} ({{ $labels.job }}) does not answer.'
          runbook_url: docs/operations/runbooks/process-down.md
      - alert: HoldfastNodeNotReady
        expr: holdfast_node_ready == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} runs but does not serve all ranges.'
          runbook_url: docs/operations/runbooks/node-not-ready.md
      - alert: HoldfastNodesUnreachable
        expr: holdfast_client_nodes_connected == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} ({{ $labels.job }}) has no connection to a data node.'
          runbook_url: docs/operations/runbooks/nodes-unreachable.md
      - alert: HoldfastGatewayLinkDown
        expr: holdfast_client_link_relayed > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} reaches node {{ $labels.peer }} only through another node.'
          runbook_url: docs/operations/runbooks/link-down.md
      - alert: HoldfastNodeLinkDown
        expr: holdfast_node_link_down > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} cannot reach node {{ $labels.peer }}, which is alive.
          runbook_url: docs/operations/runbooks/link-down.md
      - alert: HoldfastLeadershipUnstable
        expr: |
          sum by (cluster) (increase(holdfast_raft_leaderships_total[10m]))
            / sum by (cluster) (holdfast_raft_ranges_led) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Ranges change their leader {{ $value | humanize }} times in ten minutes.
          runbook_url: docs/operations/runbooks/leadership-unstable.md
      - alert: HoldfastReplicaLags
        expr: holdfast_raft_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A replica of a range that {{ $labels.instance }} leads is {{ $value | humanize }} entries behind.
          runbook_url: docs/operations/runbooks/replica-lags.md

  - name: holdfast-speed
    rules:
      - alert: HoldfastLeaderlessReplicaAway
        expr: max by (cluster, peer) (holdfast_leaderless_hint_age_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.peer }} has missed writes to leaderless keyspaces for {{ $value | humanizeDuration }}.'
          runbook_url: docs/operations/runbooks/leaderless-replica-away.md
      - alert: HoldfastRequestsSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, le)
            (rate(http_server_request_duration_seconds_bucket{job=~"holdfast.*", http_route="/v1/keyspaces/:keyspace/keys/*"}[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: One request in a hundred for a single key takes more than {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/runbooks/requests-slow.md
      - alert: HoldfastLogSyncSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, instance, le)
            (rate(holdfast_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} needs up to {{ $value | humanizeDuration }} for a sync.
          runbook_url: docs/operations/runbooks/log-sync-slow.md
      - alert: HoldfastDiskStalled
        expr: max_over_time(holdfast_node_disk_oldest_operation_seconds[5m]) >= 8
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} has stalled.
          runbook_url: docs/operations/runbooks/disk-stalled.md
      - alert: HoldfastNodeSlow
        expr: holdfast_node_slow == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The node {{ $labels.instance }} is much slower than its peers because of its {{ $labels.cause }}.
          runbook_url: docs/operations/runbooks/node-slow.md
      - alert: HoldfastWritesStall
        expr: rate(holdfast_engine_stalled_seconds_total[5m]) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Writes on {{ $labels.instance }} wait for compaction {{ $value | humanizePercentage }} of the time.
          runbook_url: docs/operations/runbooks/writes-stall.md
      - alert: HoldfastEventLoopBusy
        expr: rate(nodejs_eventloop_active_seconds_total{job=~"holdfast.*"}[5m]) > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} ({{ $labels.job }}) uses {{ $value | humanizePercentage }} of its processor.'
          runbook_url: docs/operations/runbooks/event-loop-busy.md

  - name: holdfast-resources
    rules:
      - alert: HoldfastDiskFull
        expr: holdfast_node_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} is full. It refuses writes.
          runbook_url: docs/operations/runbooks/disk-full.md
      - alert: HoldfastDiskFillsUp
        expr: |
          holdfast_node_disk_free_bytes / holdfast_node_disk_size_bytes < 0.25
            or (holdfast_node_disk_free_bytes / holdfast_node_disk_size_bytes < 0.5
              and predict_linear(holdfast_node_disk_free_bytes[6h], 86400) < 0)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} are free.'
          runbook_url: docs/operations/runbooks/disk-full.md
      - alert: HoldfastMemoryLow
        expr: nodejs_heap_size_used_bytes{job=~"holdfast.*"} / nodejs_heap_size_limit_bytes{job=~"holdfast.*"} > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} ({{ $labels.job }}) has used {{ $value | humanizePercentage }} of its heap.'
          runbook_url: docs/operations/runbooks/memory-low.md
      - alert: HoldfastCertificateExpires
        # Less than two weeks and less than a fifth of the lifetime are left. Automatic renewals begin at a third.
        expr: |
          (holdfast_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
            < (holdfast_tls_certificate_expiry_timestamp_seconds - holdfast_tls_certificate_not_before_timestamp_seconds) / 5)
          or (holdfast_https_certificate_expiry_timestamp_seconds - time() < 14 * 86400
            < (holdfast_https_certificate_expiry_timestamp_seconds - holdfast_https_certificate_not_before_timestamp_seconds) / 5)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/runbooks/certificate-expires.md
      - alert: HoldfastAuditLogFails
        expr: holdfast_audit_failing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot write the audit log.'
          runbook_url: docs/operations/runbooks/audit-log.md
      - alert: HoldfastAuditLogGrows
        expr: max without (instance, job) (deriv(holdfast_audit_head_sequence[15m])) > 2
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The audit log grows by {{ $value | humanize }} records per second.
          runbook_url: docs/operations/runbooks/audit-log.md

  - name: holdfast-data
    rules:
      - alert: HoldfastDataDamaged
        expr: holdfast_engine_damaged_spans > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} damaged parts that no other replica has repaired.'
          runbook_url: docs/operations/runbooks/data-damaged.md
      - alert: HoldfastReplicaStopped
        expr: holdfast_raft_replica_stopped_entry
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Range {{ $labels.range }} has stopped at entry {{ $value | printf "%.0f" }} of its log on {{ $labels.instance }}.'
          runbook_url: docs/operations/runbooks/replica-stopped.md
      - alert: HoldfastClockDisagrees
        expr: holdfast_node_clock_agreed == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The time of {{ $labels.instance }} differs from that of the majority. It leads no range.
          runbook_url: docs/operations/runbooks/clock-disagrees.md
      - alert: HoldfastGatewayClockWrong
        expr: holdfast_client_clock_offset_seconds > 30 or holdfast_client_clock_offset_seconds < -30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.instance }} has an offset of {{ $value | printf "%.0f" }} s from the time of the cluster.'
          runbook_url: docs/operations/runbooks/gateway-clock-wrong.md
      - alert: HoldfastBackupOld
        expr: min by (cluster) (holdfast_backup_age_seconds) > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The last backup is {{ $value | humanizeDuration }} old.
          runbook_url: docs/operations/runbooks/backup-old.md
      - alert: HoldfastBackupMissing
        expr: min by (cluster) (holdfast_backup_missing_seconds) > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The cluster has had no backup for {{ $value | humanizeDuration }}.
          runbook_url: docs/operations/runbooks/backup-old.md
      - alert: HoldfastBackupLogBehind
        expr: min by (cluster) (holdfast_backup_log_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The log backup is {{ $value | humanizeDuration }} behind.
          runbook_url: docs/operations/runbooks/backup-log-behind.md
      - alert: HoldfastTransactionStuck
        expr: max by (cluster) (holdfast_node_oldest_lock_seconds) > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A transaction has locked keys for {{ $value | humanizeDuration }}. Their reads and writes wait, and so do watches.
          runbook_url: docs/operations/runbooks/transaction-stuck.md
      - alert: HoldfastScheduleLate
        expr: |
          max by (cluster, instance) (holdfast_producer_lag_seconds{kind="schedule"}) > 60
            or max by (cluster, instance) (holdfast_producers{kind="schedule", state="failed"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A schedule is late or has stopped, as {{ $labels.instance }} reports.
          runbook_url: docs/operations/runbooks/schedule-late.md
      - alert: HoldfastFeedBehind
        expr: max by (cluster) (holdfast_producer_lag_seconds{kind="feed"}) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A change feed is more than five minutes behind.
          runbook_url: docs/operations/runbooks/feed-behind.md
      - alert: HoldfastFeedFailed
        expr: max by (cluster) (holdfast_producers{kind="feed", state="failed"}) > 0
        labels: { severity: critical }
        annotations:
          summary: A change feed has stopped, so its consumers miss changes.
          runbook_url: docs/operations/runbooks/feed-behind.md
      - alert: HoldfastOwnerEnded
        expr: |
          max by (cluster) (holdfast_producers{state="paused"} or holdfast_webhooks_without_owner) > 0
        labels: { severity: critical }
        annotations:
          summary: A change feed or a webhook is paused, because its API key has ended.
          runbook_url: docs/operations/runbooks/owner-ended.md
      - alert: HoldfastBackupUnproven
        expr: |
          min by (cluster) (holdfast_backup_proven_age_seconds) > 14 * 86400
            or (min by (cluster) (holdfast_backup_age_seconds or holdfast_backup_missing_seconds)
              unless on (cluster) holdfast_backup_proven_age_seconds)
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: No backup was restored and compared in the last two weeks.
          runbook_url: docs/operations/runbooks/backup-unproven.md
      - alert: HoldfastJobsFailing
        expr: sum by (cluster, kind) (increase(holdfast_jobs_attempts_total{state="failed"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: A job of the kind {{ $labels.kind }} has failed.
          runbook_url: docs/operations/runbooks/jobs-failing.md
      - alert: HoldfastWebhookFailing
        # The window is longer than the pauses between the early retries of a single message.
        expr: |
          sum by (cluster, keyspace, queue) (rate(holdfast_webhook_requests_total{outcome!="delivered"}[15m]))
            > sum by (cluster, keyspace, queue) (rate(holdfast_webhook_requests_total{outcome="delivered"}[15m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Most requests to the webhook of the queue {{ $labels.queue }} in {{ $labels.keyspace }} fail.
          runbook_url: docs/operations/runbooks/webhook-failing.md
      - alert: HoldfastUnhealthy
        # The verdict of the console and of `holdfast doctor`. Most other rules need no admin app, and fire sooner.
        expr: max by (cluster, kind) (holdfast_health_findings{level!="note"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The health check reports {{ $labels.kind }}.
          runbook_url: docs/operations/runbooks/unhealthy.md
      - alert: HoldfastUnexpectedExceptions
        expr: |
          sum by (cluster, instance) (increase(holdfast_node_exceptions_total[10m])) > 0
            or sum by (cluster, instance) (increase(holdfast_http_exceptions_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has ended requests because of an error in Holdfast.'
          runbook_url: docs/operations/runbooks/unexpected-exceptions.md
      - alert: HoldfastConnectionsRefused
        expr: sum by (cluster, instance, reason) (rate(holdfast_node_connections_refused_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refuses connections: {{ $labels.reason }}.'
          runbook_url: docs/operations/runbooks/connections-refused.md
