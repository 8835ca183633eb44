# Alert rules for Prometheus. They expect the nodes to be scraped at /metrics under the job "dynamo":
#
#   scrape_configs:
#     - job_name: dynamo
#       static_configs:
#         - targets: ["10.0.1.11:8098", "10.0.2.11:8098", "10.0.3.11:8098"]
#       # Where nodes ask for a token: a file that holds it alone, for Prometheus' user to read.
#       authorization:
#         credentials_file: /etc/prometheus/dynamo-token
#       # Where they speak HTTPS, and who signed their certificates.
#       scheme: https
#       tls_config:
#         ca_file: /etc/prometheus/dynamo-ca.crt
#
# Each rule's runbook is a section of docs/operations/alerts.md.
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
          summary: "{{ $labels.instance }} does not answer Prometheus."
          runbook: docs/operations/alerts.md#alert-node-down
      - alert: DynamoNodeUnreachable
        expr: dynamo_node_reachable == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.peer }}."
          runbook: docs/operations/alerts.md#alert-node-unreachable
      - alert: DynamoClocksDiffer
        expr: abs(dynamo_clock_ahead_seconds) > 30
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.peer }} is {{ $value | humanizeDuration }} off that of {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-clocks-differ
      - alert: DynamoRequestErrors
        expr: >-
          sum by (instance, operation) (rate(dynamo_request_duration_seconds_count{outcome=~"unavailable|timed_out|not_ready"}[5m])) / sum by (instance, operation) (rate(dynamo_request_duration_seconds_count[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "More than 1 % of {{ $labels.operation }} requests fail at {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-request-errors
      - alert: DynamoSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (instance, operation, le) (rate(dynamo_request_duration_seconds_bucket{operation=~"get|put"}[5m]))) > 0.3
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The 99th percentile of {{ $labels.operation }} at {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          runbook: docs/operations/alerts.md#alert-slow-requests
      - alert: DynamoOverload
        expr: rate(dynamo_requests_rejected_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses requests since too many are under way."
          runbook: docs/operations/alerts.md#alert-overload
      - alert: DynamoHintsWaiting
        expr: min_over_time(dynamo_hints[30m]) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} hints for {{ $labels.owner }} wait at {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-hints-waiting
      - alert: DynamoHintsRefused
        expr: rate(dynamo_hints_refused_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses hints: its limit for one owner is reached."
          runbook: docs/operations/alerts.md#alert-hints-refused
      - alert: DynamoStorageFailed
        expr: dynamo_storage_healthy == 0 or increase(dynamo_storage_failed_transactions_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The store of {{ $labels.instance }} fails."
          runbook: docs/operations/alerts.md#alert-storage-failed
      - alert: DynamoStorageSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(dynamo_storage_commit_duration_seconds_bucket[5m]))) > 0.1 or dynamo_storage_queued_writes > 5000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.instance }} is slow."
          runbook: docs/operations/alerts.md#alert-storage-slow
      - alert: DynamoDiskFull
        # The value is what is free now, whichever half has found it. Nothing is foretold from a load that is over, or from a first one.
        expr: >-
          dynamo_storage_disk_free_bytes < 5e9 or (dynamo_storage_disk_free_bytes and predict_linear(dynamo_storage_disk_free_bytes[6h], 86400) < 0 and predict_linear(dynamo_storage_disk_free_bytes[1h], 86400) < 0 and dynamo_storage_disk_free_bytes offset 5h)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left; that is little, or gone within a day as it goes now."
          runbook: docs/operations/alerts.md#alert-disk-full
      - alert: DynamoDamagedRecords
        expr: increase(dynamo_corrupt_records_total[1h]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has found damaged records on its disk."
          runbook: docs/operations/alerts.md#alert-damaged-records
      - alert: DynamoExchangesFailing
        expr: rate(dynamo_exchanges_failed_total[30m]) > rate(dynamo_exchanges_total[30m])
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "More than half of the exchanges of {{ $labels.instance }} fail."
          runbook: docs/operations/alerts.md#alert-exchanges-failing
      - alert: DynamoManySiblings
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(dynamo_get_siblings_bucket[15m]))) > 10 or rate(dynamo_many_siblings_total[15m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Keys read at {{ $labels.instance }} have many siblings."
          runbook: docs/operations/alerts.md#alert-many-siblings
      - alert: DynamoChangeStuck
        expr: min_over_time(dynamo_ring_changing[1h]) == 1 and delta(dynamo_transfers_left[1h]) >= 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The change of the ring does not get on at {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-change-stuck
      - alert: DynamoLinkBroken
        expr: dynamo_linked_cluster_well == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "What is written at {{ $labels.instance }} does not reach the cluster {{ $labels.linked }}."
          runbook: docs/operations/alerts.md#alert-link-broken
      - alert: DynamoLinkBehind
        expr: dynamo_linked_cluster_behind_seconds > 60
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The cluster {{ $labels.linked }} is {{ $value | humanizeDuration }} behind {{ $labels.instance }}."
          runbook: docs/operations/alerts.md#alert-link-behind
      - alert: DynamoNotServing
        expr: dynamo_serving == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} runs and takes no requests."
          runbook: docs/operations/alerts.md#alert-not-serving
      - alert: DynamoRestarting
        expr: >-
          changes(process_start_time_seconds{job="dynamo"}[1h]) > 3
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times within an hour."
          runbook: docs/operations/alerts.md#alert-restarting
