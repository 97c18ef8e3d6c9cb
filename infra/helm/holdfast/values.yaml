# Every value. values.schema.json rejects unknown ones.

# Begins the names of all objects. Default: the name of the release.
fullnameOverride: ''

# 32 hexadecimal digits. Default: derived from the namespace and the name, so that it stays the same.
clusterId: ''

# Where the processes listen: `::` in a cluster with IPv6 only.
listenHost: 0.0.0.0

image:
  # The images data-node, gateway, admin and cli.
  registry: ghcr.io/holdfast
  # Default: the version of the chart's application.
  tag: ''
  # Pins the images: sha256:…, by name. A digest has priority over the tag.
  digests: {}
  pullPolicy: IfNotPresent
  pullSecrets: []

auth:
  # A Secret with root-key, node-token and client-token. Default: created at the installation with random values, and
  # kept. With `helm template`, create it yourself: infra/kubernetes/README.md.
  existingSecret: ''

tls:
  # Mutual TLS between all processes and the data nodes. `secret`: two existing Secrets with tls.crt, tls.key and ca.crt.
  # `cert-manager`: created by an issuer whose certificates have an authority (ca.crt).
  from: none
  nodeSecret: ''
  clientSecret: ''
  issuer:
    name: ''
    kind: Issuer

dataNode:
  # Default: 3 at the installation, and later the current number, which `kubectl scale` can change. Odd numbers.
  replicas: null
  persistence:
    size: 20Gi
    # Default: the default class of the cluster.
    storageClass: null
    # What happens to the volumes of nodes that left, and to all volumes when the StatefulSet is deleted.
    whenScaled: Retain
    whenDeleted: Retain
  resources:
    requests: { cpu: 500m, memory: 1536Mi }
    limits: { memory: 1536Mi }
  # Settings of the process by variable, as in docs/settings.md. They replace those of the chart.
  env: {}
  # At most one node on a machine: `soft` is a preference, `hard` a condition.
  antiAffinity: soft
  nodeSelector: {}
  tolerations: []
  priorityClassName: ''
  podAnnotations: {}
  # Seconds that a node may take to leave the cluster after a scale-down.
  leaveSeconds: 570

gateway:
  # null: left to a HorizontalPodAutoscaler.
  replicas: 2
  resources:
    requests: { cpu: 500m, memory: 768Mi }
    limits: { memory: 768Mi }
  env: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ''
  podAnnotations: {}
  service:
    type: ClusterIP
    port: 7700
    annotations: {}
  ingress:
    enabled: false
    className: null
    host: ''
    # A Secret with the certificate of the host.
    tlsSecret: ''
    annotations: {}

admin:
  enabled: true
  resources:
    requests: { cpu: 100m, memory: 768Mi }
    limits: { memory: 768Mi }
  env: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ''
  podAnnotations: {}
  backups:
    # s3://bucket/prefix?endpoint=https://host&region=name
    to: ''
    # Write all changes there every five seconds, for point-in-time recovery.
    log: false
    # A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and optionally HOLDFAST_BACKUP_KEY.
    existingSecret: ''

networkPolicy:
  # Data nodes accept connections from the processes of this release only.
  enabled: true
  # Further peers that may connect as clients, as in `NetworkPolicyPeer`.
  dataNodeClients: []
  # Peers that may read metrics. Default: all pods of the cluster.
  monitoring:
    - namespaceSelector: {}

monitoring:
  # Objects of the Prometheus operator.
  serviceMonitor:
    enabled: false
    interval: 15s
    labels: {}
  rules:
    enabled: false
    labels: {}
