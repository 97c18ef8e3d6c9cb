# Alert rules for Prometheus. Each alert has a page in docs/operations/runbooks; set the base address of your copy with
# sed 's#docs/operations/#https://…/docs/operations/#'. `severity: critical` needs a reaction at once, `warning` during the day.
# The jobs of the scrape configuration begin with "holdfast"; a label `cluster` keeps several clusters apart.
# The alerts follow the verdict of the admin app, which the console and `holdfast doctor` show too. The thresholds are there, in
# apps/admin/src/health. Only HoldfastMetricsMissing and HoldfastProcessDown have conditions that the admin app cannot know.
groups:
  - name: holdfast-availability
    rules:
      - alert: HoldfastRangeWithoutLeader
        expr: max by (cluster) (holdfast_health_findings{kind=~"no-leader|no-majority"})
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: Ranges have no leader. Writes and strong reads of their keys fail.
          runbook_url: docs/operations/runbooks/range-without-leader.md
      - alert: HoldfastRangesUnavailable
        expr: max by (cluster) (holdfast_health_findings{kind="ranges-unavailable"})
        labels: { severity: critical }
        annotations:
          summary: Ranges have lost the majority of their replicas.
          runbook_url: docs/operations/runbooks/range-without-leader.md
      - alert: HoldfastRangesUnderReplicated
        expr: max by (cluster) (holdfast_health_findings{kind="ranges-under-replicated"})
        labels: { severity: warning }
        annotations:
          summary: Ranges have fewer live replicas than configured.
          runbook_url: docs/operations/runbooks/ranges-under-replicated.md
      - alert: HoldfastRequestsFailing
        expr: max by (cluster) (holdfast_health_findings{kind="requests-failing"})
        labels: { severity: critical }
        annotations:
          summary: More than 1 % of the requests fail.
          runbook_url: docs/operations/runbooks/requests-failing.md
      - alert: HoldfastMetricsMissing
        expr: |
          absent(holdfast_node_ready)
            or (group by (cluster) (holdfast_node_ready) unless on (cluster) holdfast_health_age_seconds < 60)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No data node is scraped, or no admin app reports the health. The cluster is down, or unobserved.
          runbook_url: docs/operations/runbooks/metrics-missing.md
      - alert: HoldfastProcessDown
        expr: up{job=~"holdfast.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} ({{ $labels.job }}) does not answer.'
          runbook_url: docs/operations/runbooks/process-down.md
      - alert: HoldfastNodeNotReady
        expr: max by (cluster, process) (holdfast_health_findings{kind=~"node-not-ready|node-failed|node-removed"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The process of {{ $labels.process }} runs but does not serve all ranges.
          runbook_url: docs/operations/runbooks/node-not-ready.md
      - alert: HoldfastNodesUnreachable
        expr: max by (cluster, process) (holdfast_health_findings{kind="nodes-unreachable"})
        labels: { severity: warning }
        annotations:
          summary: No data node is connected to {{ $labels.process }}.
          runbook_url: docs/operations/runbooks/nodes-unreachable.md
      - alert: HoldfastGatewayLinkDown
        expr: max by (cluster, process) (holdfast_health_findings{kind="link", process!~"node .*"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A link from {{ $labels.process }} to a node is down, and another node relays its requests.
          runbook_url: docs/operations/runbooks/link-down.md
      - alert: HoldfastNodeLinkDown
        expr: max by (cluster, process) (holdfast_health_findings{kind="link", process=~"node .*"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A link from {{ $labels.process }} to another live node is down.
          runbook_url: docs/operations/runbooks/link-down.md
      - alert: HoldfastLeadershipUnstable
        expr: max by (cluster) (holdfast_health_findings{kind="leadership-unstable"})
        labels: { severity: warning }
        annotations:
          summary: Ranges change their leader more than three times in ten minutes.
          runbook_url: docs/operations/runbooks/leadership-unstable.md
      - alert: HoldfastReplicaLags
        expr: max by (cluster, process) (holdfast_health_findings{kind="replica-lags"})
        labels: { severity: warning }
        annotations:
          summary: A replica of a range that {{ $labels.process }} leads is more than 10,000 entries behind.
          runbook_url: docs/operations/runbooks/replica-lags.md

  - name: holdfast-speed
    rules:
      - alert: HoldfastLeaderlessReplicaAway
        expr: max by (cluster, process) (holdfast_health_findings{kind="leaderless-replica-away"})
        labels: { severity: warning }
        annotations:
          summary: A replica has missed leaderless writes of {{ $labels.process }} for more than an hour.
          runbook_url: docs/operations/runbooks/leaderless-replica-away.md
      - alert: HoldfastRequestsSlow
        expr: max by (cluster) (holdfast_health_findings{kind="requests-slow"})
        labels: { severity: warning }
        annotations:
          summary: More than 1 % of the requests for a single key take over 256 ms.
          runbook_url: docs/operations/runbooks/requests-slow.md
      - alert: HoldfastLogSyncSlow
        expr: max by (cluster, process) (holdfast_health_findings{kind="log-sync-slow"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.process }} is slow to sync the log.
          runbook_url: docs/operations/runbooks/log-sync-slow.md
      - alert: HoldfastDiskStalled
        expr: max by (cluster, process) (holdfast_health_findings{kind="disk-stalled"})
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.process }} has stalled.
          runbook_url: docs/operations/runbooks/disk-stalled.md
      - alert: HoldfastNodeSlow
        expr: max by (cluster, process) (holdfast_health_findings{kind="slow"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The disk or the process of {{ $labels.process }} is much slower than its peers.
          runbook_url: docs/operations/runbooks/node-slow.md
      - alert: HoldfastWritesStall
        expr: max by (cluster, process) (holdfast_health_findings{kind="writes-stall"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Writes on {{ $labels.process }} wait for compaction.
          runbook_url: docs/operations/runbooks/writes-stall.md
      - alert: HoldfastEventLoopBusy
        expr: max by (cluster, process) (holdfast_health_findings{kind="event-loop-busy"})
        labels: { severity: warning }
        annotations:
          summary: The processor of {{ $labels.process }} is more than 90 % busy.
          runbook_url: docs/operations/runbooks/event-loop-busy.md

  - name: holdfast-resources
    rules:
      - alert: HoldfastDiskFull
        expr: max by (cluster, process) (holdfast_health_findings{kind="disk-full"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.process }} is full. It refuses writes.
          runbook_url: docs/operations/runbooks/disk-full.md
      - alert: HoldfastDiskFillsUp
        expr: max by (cluster, process) (holdfast_health_findings{kind="disk-fills-up"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.process }} is three quarters full, or will be full within a day.
          runbook_url: docs/operations/runbooks/disk-full.md
      - alert: HoldfastMemoryLow
        expr: max by (cluster, process) (holdfast_health_findings{kind="memory-low"})
        labels: { severity: warning }
        annotations:
          summary: The heap of {{ $labels.process }} is more than 90 % full.
          runbook_url: docs/operations/runbooks/memory-low.md
      - alert: HoldfastCertificateExpires
        expr: max by (cluster, process) (holdfast_health_findings{kind="certificate"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.process }} expires soon.
          runbook_url: docs/operations/runbooks/certificate-expires.md
      - alert: HoldfastAuditLogFails
        expr: max by (cluster, process) (holdfast_health_findings{kind="audit-log-fails"})
        labels: { severity: warning }
        annotations:
          summary: The audit log cannot be written by {{ $labels.process }}.
          runbook_url: docs/operations/runbooks/audit-log.md
      - alert: HoldfastAuditLogGrows
        expr: max by (cluster) (holdfast_health_findings{kind="audit-log-grows"})
        labels: { severity: warning }
        annotations:
          summary: The audit log grows by more than two records per second.
          runbook_url: docs/operations/runbooks/audit-log.md

  - name: holdfast-data
    rules:
      - alert: HoldfastDataDamaged
        expr: max by (cluster, process) (holdfast_health_findings{kind="data-damaged"})
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: Data on {{ $labels.process }} is damaged, and no other replica has repaired it.
          runbook_url: docs/operations/runbooks/data-damaged.md
      - alert: HoldfastReplicaStopped
        expr: max by (cluster, process) (holdfast_health_findings{kind="replica-stopped"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A replica on {{ $labels.process }} has stopped at an entry of its log.
          runbook_url: docs/operations/runbooks/replica-stopped.md
      - alert: HoldfastClockDisagrees
        expr: max by (cluster, process) (holdfast_health_findings{kind="clock", process=~"node .*"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The time of {{ $labels.process }} differs from that of the majority.
          runbook_url: docs/operations/runbooks/clock-disagrees.md
      - alert: HoldfastGatewayClockWrong
        expr: max by (cluster, process) (holdfast_health_findings{kind="clock", process!~"node .*"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The clock of {{ $labels.process }} differs from the time of the cluster by more than 30 seconds.
          runbook_url: docs/operations/runbooks/gateway-clock-wrong.md
      - alert: HoldfastBackupOld
        expr: max by (cluster) (holdfast_health_findings{kind="backup-old"})
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The last backup is more than two days old.
          runbook_url: docs/operations/runbooks/backup-old.md
      - alert: HoldfastBackupMissing
        expr: max by (cluster) (holdfast_health_findings{kind="backup-missing"})
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The cluster has had no backup for more than two days.
          runbook_url: docs/operations/runbooks/backup-old.md
      - alert: HoldfastBackupLogBehind
        expr: max by (cluster) (holdfast_health_findings{kind="backup-log-behind"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The log backup is more than five minutes behind.
          runbook_url: docs/operations/runbooks/backup-log-behind.md
      - alert: HoldfastTransactionStuck
        expr: max by (cluster, process) (holdfast_health_findings{kind="transaction-stuck"})
        labels: { severity: warning }
        annotations:
          summary: A transaction has locked keys on {{ $labels.process }}. Their reads and writes wait, and so do watches.
          runbook_url: docs/operations/runbooks/transaction-stuck.md
      - alert: HoldfastScheduleLate
        expr: max by (cluster) (holdfast_health_findings{kind=~"schedule-behind|schedule-failed|job-schedule-stopped"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A schedule is late or has stopped.
          runbook_url: docs/operations/runbooks/schedule-late.md
      - alert: HoldfastFeedBehind
        expr: max by (cluster) (holdfast_health_findings{kind="feed-behind"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A change feed is behind.
          runbook_url: docs/operations/runbooks/feed-behind.md
      - alert: HoldfastFeedFailed
        expr: max by (cluster) (holdfast_health_findings{kind="feed-failed"})
        labels: { severity: critical }
        annotations:
          summary: A change feed has stopped, so its consumers miss changes.
          runbook_url: docs/operations/runbooks/feed-behind.md
      - alert: HoldfastOwnerEnded
        expr: max by (cluster) (holdfast_health_findings{kind=~"feed-paused|webhook-paused"})
        labels: { severity: critical }
        annotations:
          summary: A change feed or a webhook is paused, because its API key has ended.
          runbook_url: docs/operations/runbooks/owner-ended.md
      - alert: HoldfastBackupUnproven
        expr: max by (cluster) (holdfast_health_findings{kind="backup-unproven"})
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: No backup was restored and compared in the last two weeks.
          runbook_url: docs/operations/runbooks/backup-unproven.md
      - alert: HoldfastJobsFailing
        expr: max by (cluster) (holdfast_health_findings{kind=~"jobs-failing|backup-failed|drill-failed"})
        labels: { severity: warning }
        annotations:
          summary: A job has failed.
          runbook_url: docs/operations/runbooks/jobs-failing.md
      - alert: HoldfastWebhookFailing
        expr: max by (cluster) (holdfast_health_findings{kind="webhook-failing"})
        labels: { severity: warning }
        annotations:
          summary: All requests to a webhook fail.
          runbook_url: docs/operations/runbooks/webhook-failing.md
      - alert: HoldfastUnhealthy
        # Also the findings that have no alert of their own.
        expr: max by (cluster, kind) (holdfast_health_findings{level!="note"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The health check reports {{ $labels.kind }}.
          runbook_url: docs/operations/runbooks/unhealthy.md
      - alert: HoldfastUnexpectedExceptions
        expr: max by (cluster, process) (holdfast_health_findings{kind="unexpected-exceptions"})
        labels: { severity: warning }
        annotations:
          summary: An internal error of {{ $labels.process }} has ended requests.
          runbook_url: docs/operations/runbooks/unexpected-exceptions.md
      - alert: HoldfastConnectionsRefused
        expr: max by (cluster, process) (holdfast_health_findings{kind="connections-refused"})
        labels: { severity: warning }
        annotations:
          summary: Connections to {{ $labels.process }} are refused.
          runbook_url: docs/operations/runbooks/connections-refused.md
