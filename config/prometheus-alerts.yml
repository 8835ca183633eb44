# Prometheus alerting rules. They assume that /metrics of every node is scraped under the job "dynamo":
#
#   scrape_configs:
#     - job_name: dynamo
#       static_configs:
#         - targets: ["10.0.1.11:8098", "10.0.2.11:8098", "10.0.3.11:8098"]
#       # If the nodes require a token: a file that Prometheus can read, with exactly one token and no comments.
#       authorization:
#         credentials_file: /etc/prometheus/dynamo-token
#       # If the nodes serve HTTPS: the CA that signed their certificates.
#       scheme: https
#       tls_config:
#         ca_file: /etc/prometheus/dynamo-ca.crt
#
# docs/operations/alerts.md has a runbook for each rule. Nodes before 0.9.0 report no findings, so the rules for failed
# storage, failing off-site backups and nodes that do not serve also read a flag.
groups:
  - name: dynamo
    rules:
      - alert: DynamoNodeDown
        expr: >-
          up{job="dynamo"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is not responding to scrapes."
          runbook: docs/operations/alerts.md#alert-node-down
      - alert: DynamoHealthError
        # This rule and the next leave out the checks that have rules of their own.
        expr: >-
          dynamo_health_findings{severity="error",check!~"storage|not_serving|invariant|transactions_stalled|offsite"} > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The health check {{ $labels.check }} fails on {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-health-error
      - alert: DynamoHealthWarning
        expr: >-
          dynamo_health_findings{severity="unknown"} > 0 or dynamo_health_findings{severity="warning",check!~"disk|refilling|catching_up|clock|certificate|change_log|link|link_lag|offsite|offsite_image|offsite_unverified|task_failing|replica|replica_lag|trigger"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The health check {{ $labels.check }} warns or cannot run on {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-health-warning
      - alert: DynamoNodeUnreachable
        expr: dynamo_node_reachable == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.peer }}."
          runbook: docs/operations/alerts.md#alert-node-unreachable
      - alert: DynamoClocksDiffer
        expr: >-
          max without (peer) (abs(dynamo_clock_ahead_seconds)) and sum without (check, severity) (dynamo_health_findings{check="clock"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The clocks of {{ $labels.instance }} and a peer differ by {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-clocks-differ
      - alert: DynamoRequestErrors
        expr: >-
          sum by (instance, operation) (rate(dynamo_request_duration_seconds_count{outcome=~"unavailable|timed_out|not_ready"}[5m])) / sum by (instance, operation) (rate(dynamo_request_duration_seconds_count[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "More than 1% of {{ $labels.operation }} requests are failing on {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-request-errors
      - alert: DynamoSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (instance, operation, le) (rate(dynamo_request_duration_seconds_bucket{operation=~"get|put"}[5m]))) > 0.3
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The p99 latency of {{ $labels.operation }} on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-slow-requests
      - alert: DynamoTableErrors
        # Failed conditions and invalid requests are the client's errors. Calls between regions do not count either.
        # Calls that fail before their table is known are compared with all calls.
        expr: >-
          sum without (instance, operation, outcome) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward",table!="",outcome=~"InternalServerError|ServiceUnavailable"}[5m])) / sum without (instance, operation, outcome) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward"}[5m])) > 0.01 or sum without (instance, operation, outcome) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward",table="",outcome=~"InternalServerError|ServiceUnavailable"}[5m])) / sum without (instance, operation, outcome, table) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward"}[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls for {{ or $labels.table `all tables` }} are failing."
          runbook: docs/operations/alerts.md#alert-table-errors
      - alert: DynamoTableSlow
        # Calls that can cover many items have a higher threshold.
        expr: >-
          histogram_quantile(0.99, sum without (instance, outcome) (rate(dynamo_dynamodb_request_duration_seconds_bucket{operation=~"(Get|Put|Update|Delete)Item"}[5m]))) > 0.3 or histogram_quantile(0.99, sum without (instance, outcome) (rate(dynamo_dynamodb_request_duration_seconds_bucket{operation=~"Query|Scan|Batch.*|Transact.*|Execute.*|GetRecords"}[5m]))) > 2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The p99 latency of {{ $labels.operation }} on {{ or $labels.table `several tables` }} is {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-table-slow
      - alert: DynamoTableThrottled
        # This counts every cause of throttling, not only admission control.
        expr: >-
          sum without (instance, operation, outcome) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward",table!="",outcome="ThrottlingException"}[5m])) / sum without (instance, operation, outcome) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward"}[5m])) > 0.01 or sum without (instance, operation, outcome) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward",table="",outcome="ThrottlingException"}[5m])) / sum without (instance, operation, outcome, table) (rate(dynamo_dynamodb_request_duration_seconds_count{operation!~"Probe|Join|Sync|Pull|Forward"}[5m])) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls for {{ or $labels.table `all tables` }} are throttled."
          runbook: docs/operations/alerts.md#alert-table-throttled
      - alert: DynamoOverload
        expr: rate(dynamo_requests_rejected_total[5m]) > 0 or rate(dynamo_dynamodb_throttled_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is overloaded and is shedding requests."
          runbook: docs/operations/alerts.md#alert-overload
      - alert: DynamoHintsWaiting
        expr: min_over_time(dynamo_hints[30m]) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} hints for {{ $labels.owner }} are awaiting handoff on {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-hints-waiting
      - alert: DynamoHintsRefused
        expr: rate(dynamo_hints_refused_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is rejecting hints because it has reached the limit for one owner."
          runbook: docs/operations/alerts.md#alert-hints-refused
      - alert: DynamoStorageFailed
        expr: >-
          sum without (check, severity) (dynamo_health_findings{check="storage"}) > 0 or dynamo_storage_healthy == 0 or increase(dynamo_storage_failed_transactions_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Storage operations are failing on {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-storage-failed
      - alert: DynamoStorageSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(dynamo_storage_commit_duration_seconds_bucket[5m]))) > 0.1 or dynamo_storage_queued_writes > 5000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Storage on {{ $labels.instance }} is slow."
          runbook: docs/operations/alerts.md#alert-storage-slow
      - alert: DynamoDiskFull
        # All branches return the current free space as the value. The 1h trend ignores a bulk load that has finished,
        # and the offset ignores the initial load of a new node.
        expr: >-
          (dynamo_storage_disk_free_bytes and sum without (check, severity) (dynamo_health_findings{check="disk"}) > 0) or (dynamo_storage_disk_free_bytes and predict_linear(dynamo_storage_disk_free_bytes[6h], 86400) < 0 and predict_linear(dynamo_storage_disk_free_bytes[1h], 86400) < 0 and dynamo_storage_disk_free_bytes offset 5h)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space, which is low or will run out within a day."
          runbook: docs/operations/alerts.md#alert-disk-full
      - alert: DynamoDamagedRecords
        expr: increase(dynamo_corrupt_records_total[1h]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has found corrupt records on its disk."
          runbook: docs/operations/alerts.md#alert-damaged-records
      - alert: DynamoExchangesFailing
        expr: rate(dynamo_exchanges_failed_total[30m]) > rate(dynamo_exchanges_total[30m])
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "More than half of the anti-entropy exchanges on {{ $labels.instance }} are failing."
          runbook: docs/operations/alerts.md#alert-exchanges-failing
      - alert: DynamoManySiblings
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(dynamo_get_siblings_bucket[15m]))) > 10 or rate(dynamo_many_siblings_total[15m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Keys read on {{ $labels.instance }} have many siblings."
          runbook: docs/operations/alerts.md#alert-many-siblings
      - alert: DynamoChangeStuck
        expr: min_over_time(dynamo_ring_changing[1h]) == 1 and delta(dynamo_transfers_left[1h]) >= 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "A membership change is making no progress on {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-change-stuck
      - alert: DynamoRefilling
        expr: sum without (check, severity) (dynamo_health_findings{check=~"refilling|catching_up"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not have all its data. Do not stop another node."
          runbook: docs/operations/alerts.md#alert-refilling
      - alert: DynamoConsistentGroupsStuck
        # The count has been above zero for ten minutes, and has not fallen in that time.
        expr: >-
          min_over_time(dynamo_consistent_groups_unsettled[10m]) > 0 and dynamo_consistent_groups_unsettled >= dynamo_consistent_groups_unsettled offset 10m
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Consensus groups on {{ $labels.instance }} are not recovering, and may have lost their majority."
          runbook: docs/operations/alerts.md#alert-consistent-groups-stuck
      - alert: DynamoUnderReplicated
        # Healing begins after 30 minutes by default, and the count falls while it makes progress.
        expr: >-
          min_over_time(dynamo_consistent_groups_under_replicated[1h]) > 0 and dynamo_consistent_groups_under_replicated >= dynamo_consistent_groups_under_replicated offset 1h
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Consistent partitions on {{ $labels.instance }} lack a replica, and are not healing."
          runbook: docs/operations/alerts.md#alert-under-replicated
      - alert: DynamoInvariantViolated
        expr: sum without (check, severity) (dynamo_health_findings{check="invariant"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has violated a consensus invariant, and has stopped voting on some keys."
          runbook: docs/operations/alerts.md#alert-invariant-violated
      - alert: DynamoTransactionsStalled
        expr: dynamo_transactions_stalled and sum without (check, severity) (dynamo_health_findings{check="transactions_stalled"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} holds locks of {{ $value }} transactions that cannot be finished."
          runbook: docs/operations/alerts.md#alert-transactions-stalled
      - alert: DynamoTransactionConflicts
        # More than one conflict a second, and more than half of all transactions.
        expr: >-
          sum without (outcome) (rate(dynamo_transactions_total{outcome="conflict"}[5m])) > clamp_min(sum without (outcome) (rate(dynamo_transactions_total[5m])) / 2, 1)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Most transactions on {{ $labels.instance }} are canceled by conflicts."
          runbook: docs/operations/alerts.md#alert-transaction-conflicts
      - alert: DynamoChangeLogBehind
        expr: dynamo_change_log_lag_seconds and sum without (check, severity) (dynamo_health_findings{check="change_log"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Changes on {{ $labels.instance }} have been unpublished for {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-change-log-behind
      - alert: DynamoTableTaskFailing
        # Every node reports the tasks of the whole cluster.
        expr: >-
          max without (instance) (dynamo_dynamodb_tasks_failing) > 0 and ignoring (task) sum without (instance, check, severity) (dynamo_health_findings{check="task_failing"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.task }} task of a table keeps failing."
          runbook: docs/operations/alerts.md#alert-table-task-failing
      - alert: DynamoTriggerLag
        expr: >-
          sum without (instance, check, severity) (dynamo_health_findings{check="trigger",severity="warning"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The oldest undelivered record of a stream trigger is over a minute old."
          runbook: docs/operations/alerts.md#alert-trigger-lag
      - alert: DynamoReplicaLag
        expr: >-
          max without (instance, table, region) (dynamo_replica_lag_seconds) and sum without (instance, check, severity) (dynamo_health_findings{check="replica_lag"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A replica of a global table lags by {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-replica-lag
      - alert: DynamoReplicaFailing
        expr: >-
          max without (instance) (dynamo_replica_errors) > 0 and ignoring (table) sum without (instance, check, severity) (dynamo_health_findings{check="replica"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Replication of the global table {{ $labels.table }} is failing."
          runbook: docs/operations/alerts.md#alert-replica-failing
      - alert: DynamoLinkBroken
        expr: >-
          dynamo_linked_cluster_well and ignoring (linked) sum without (check, severity) (dynamo_health_findings{check="link"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Writes on {{ $labels.instance }} are not being replicated to cluster {{ $labels.linked }}."
          runbook: docs/operations/alerts.md#alert-link-broken
      - alert: DynamoLinkBehind
        expr: >-
          dynamo_linked_cluster_behind_seconds and ignoring (linked) sum without (check, severity) (dynamo_health_findings{check="link_lag"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Replication from {{ $labels.instance }} to cluster {{ $labels.linked }} lags by {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-link-behind
      - alert: DynamoNotServing
        expr: >-
          sum without (check, severity) (dynamo_health_findings{check=~"not_serving|clock",severity="error"}) > 0 or dynamo_serving == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is running but not accepting requests."
          runbook: docs/operations/alerts.md#alert-not-serving
      - alert: DynamoRestarting
        expr: >-
          changes(process_start_time_seconds{job="dynamo"}[1h]) > 3
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in the last hour."
          runbook: docs/operations/alerts.md#alert-restarting
      - alert: DynamoCertificateExpiring
        expr: >-
          (dynamo_certificate_expiry_timestamp_seconds == ignoring (listener) group_left min without (listener) (dynamo_certificate_expiry_timestamp_seconds)) - time() and ignoring (listener) sum without (check, severity) (dynamo_health_findings{check="certificate"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.listener }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-certificate-expiring
      - alert: DynamoUpgradePending
        expr: >-
          max without (instance, pod, check, severity) (max_over_time(dynamo_health_findings{check="upgrade_pending"}[1h])) > 0
        for: 14d
        labels:
          severity: warning
        annotations:
          summary: "An upgrade has not been finalized for 14 days."
          runbook: docs/operations/alerts.md#alert-upgrade-pending
      - alert: DynamoOffsiteStale
        expr: >-
          sum without (instance, check, severity) (dynamo_health_findings{check="offsite"}) > 0
          or max without (instance) (dynamo_offsite_failing) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Off-site backups are stopped, failing or over five minutes behind."
          runbook: docs/operations/alerts.md#alert-offsite-stale
      - alert: DynamoOffsiteIncomplete
        expr: >-
          sum without (instance, check, severity) (dynamo_health_findings{check="offsite_unverified"}) > 0
          or max without (instance) (dynamo_offsite_unprotected_tables) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "A table has no off-site base, or no restore point has been verified for two days."
          runbook: docs/operations/alerts.md#alert-offsite-incomplete
      - alert: DynamoOffsiteImageOld
        expr: >-
          sum without (instance, check, severity) (dynamo_health_findings{check="offsite_image"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The newest off-site image is over two days old."
          runbook: docs/operations/alerts.md#alert-offsite-image-old
