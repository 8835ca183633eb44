partitions: 16
zones:
  - { name: a, storageClass: zone-a }
  - { name: b, storageClass: zone-b }
  - { name: c, storageClass: zone-c }
certManager:
  issuerRef: { name: test }
accessKeys:
  - { id: shop, may: write, tables: [orders] }
  - { id: exports, may: administer, s3-prefixes: ["s3://backups/exports"] }
networkPolicy:
  enabled: true
  clients:
    - podSelector: { matchLabels: { app: shop } }
monitoring: { enabled: true }
offsite: { location: "s3://backups/shop", encrypted: true }
s3: { endpoint: "file:///buckets" }
extraVolumes:
  - { name: bucket, persistentVolumeClaim: { claimName: bucket } }
extraVolumeMounts:
  - { name: bucket, mountPath: /buckets/backups }
# Akka's log shows which process formed the Akka cluster, and which joined it.
config: |
  akka.cluster.log-info = on
  dynamo.log.akka = info
