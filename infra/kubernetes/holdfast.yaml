---
# Source: holdfast/templates/network-policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: data-node
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: nodes
        - port: http
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
    - ports:
        - port: http
      from:
        - namespaceSelector: {}
---
# Source: holdfast/templates/network-policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-admin
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: admin
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: admin
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: https
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
        - namespaceSelector:
            matchExpressions:
            - key: kubernetes.io/metadata.name
              operator: In
              values:
              - ingress-nginx
              - monitoring

---
# Source: holdfast/templates/data-node.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: data-node
---
# Source: holdfast/templates/gateway.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast-gateway
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: gateway
---
# Source: holdfast/templates/admin.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-admin
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: admin
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0

---
# Source: holdfast/templates/data-node.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
---
# Source: holdfast/templates/gateway.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-gateway
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0

---
# Source: holdfast/templates/data-node.yaml
# The wanted number of nodes, and nothing else.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [holdfast]
    verbs: [get]
---
# Source: holdfast/templates/data-node.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-nodes
subjects:
  - kind: ServiceAccount
    name: holdfast-nodes
    namespace: holdfast

---
# Source: holdfast/templates/admin.yaml
apiVersion: v1
kind: Service
metadata:
  name: holdfast-admin
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: admin
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  selector:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: admin
  ports:
    - { name: https, port: 7800, targetPort: https, appProtocol: https }
---
# Source: holdfast/templates/data-node.yaml
# The address of each node, also while it is not ready: nodes need each other to become so.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
  ports:
    - { name: nodes, port: 7711, targetPort: nodes }
    - { name: http, port: 7721, targetPort: http }
---
# Source: holdfast/templates/gateway.yaml
apiVersion: v1
kind: Service
metadata:
  name: holdfast-gateway
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: gateway
  ports:
    - { name: https, port: 7700, targetPort: https, appProtocol: https }
---
# Source: holdfast/templates/admin.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-admin
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: admin
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: admin
  template:
    metadata:
      labels:
        app.kubernetes.io/component: admin
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/name: holdfast
    spec:
      serviceAccountName: holdfast-admin
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: holdfast
                    app.kubernetes.io/instance: holdfast
                    app.kubernetes.io/component: admin
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
              app.kubernetes.io/component: admin
      containers:
        - name: admin
          image: ghcr.io/holdfast/admin:0.2.0
          imagePullPolicy: IfNotPresent
          ports:
            - { name: https, containerPort: 7800 }
          env:
            - name: HOLDFAST_ALLOW_INSECURE
              value: "unencrypted-disk"
            - name: HOLDFAST_CLIENT_TOKEN_FILE
              value: "/etc/holdfast/auth/client-token"
            - name: HOLDFAST_CLUSTER_ID
              value: "67daf08812a970e3cada7838a6978b62"
            - name: HOLDFAST_ENV
              value: "production"
            - name: HOLDFAST_GATEWAYS
              value: "https://holdfast-gateway:7700"
            - name: HOLDFAST_HTTPS_CERT_FILE
              value: "/etc/holdfast/https/tls.crt"
            - name: HOLDFAST_HTTPS_KEY_FILE
              value: "/etc/holdfast/https/tls.key"
            - name: HOLDFAST_HTTP_HOST
              value: "0.0.0.0"
            - name: HOLDFAST_METRICS_TOKEN_FILE
              value: "/etc/holdfast/auth/metrics-token"
            - name: HOLDFAST_NODE_HTTP_PORT
              value: "7721"
            - name: HOLDFAST_ROOT_KEY_SHA256_FILE
              value: "/etc/holdfast/auth/root-key-sha256"
            - name: HOLDFAST_SEEDS
              value: "holdfast-nodes.holdfast.svc:7711"
            - name: HOLDFAST_TLS_CA_FILE
              value: "/etc/holdfast/tls/ca.crt"
            - name: HOLDFAST_TLS_CERT_FILE
              value: "/etc/holdfast/tls/tls.crt"
            - name: HOLDFAST_TLS_KEY_FILE
              value: "/etc/holdfast/tls/tls.key"
            - name: NODE_OPTIONS
              value: "--max-old-space-size=307"
          startupProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 2
            # The recovery of a large log.
            failureThreshold: 450
          livenessProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          resources:
            limits:
              memory: 768Mi
            requests:
              cpu: 100m
              memory: 768Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: auth
              mountPath: /etc/holdfast/auth
              readOnly: true
            - name: https
              mountPath: /etc/holdfast/https
              readOnly: true
            - name: tls
              mountPath: /etc/holdfast/tls
              readOnly: true
      volumes:
        - name: tmp
          emptyDir: {}
        - name: auth
          secret:
            items:
            - key: root-key-sha256
              path: root-key-sha256
            - key: client-token
              path: client-token
            - key: metrics-token
              path: metrics-token
            secretName: holdfast-auth
        - name: https
          secret:
            secretName: holdfast-tls
        - name: tls
          secret:
            secretName: holdfast-tls
---
# Source: holdfast/templates/gateway.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-gateway
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/component: gateway
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/name: holdfast
    spec:
      serviceAccountName: holdfast-gateway
      automountServiceAccountToken: false
      enableServiceLinks: false
      # HOLDFAST_LEAVE_MS, HOLDFAST_DRAIN_MS and some seconds.
      terminationGracePeriodSeconds: 30
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: holdfast
                    app.kubernetes.io/instance: holdfast
                    app.kubernetes.io/component: gateway
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
              app.kubernetes.io/component: gateway
      containers:
        - name: gateway
          image: ghcr.io/holdfast/gateway:0.2.0
          imagePullPolicy: IfNotPresent
          ports:
            - { name: https, containerPort: 7700 }
          env:
            - name: HOLDFAST_ALLOW_INSECURE
              value: "unencrypted-disk"
            - name: HOLDFAST_CLIENT_TOKEN_FILE
              value: "/etc/holdfast/auth/client-token"
            - name: HOLDFAST_CLUSTER_ID
              value: "67daf08812a970e3cada7838a6978b62"
            - name: HOLDFAST_ENV
              value: "production"
            - name: HOLDFAST_HTTPS_CERT_FILE
              value: "/etc/holdfast/https/tls.crt"
            - name: HOLDFAST_HTTPS_KEY_FILE
              value: "/etc/holdfast/https/tls.key"
            - name: HOLDFAST_HTTP_HOST
              value: "0.0.0.0"
            - name: HOLDFAST_METRICS_TOKEN_FILE
              value: "/etc/holdfast/auth/metrics-token"
            - name: HOLDFAST_ROOT_KEY_SHA256_FILE
              value: "/etc/holdfast/auth/root-key-sha256"
            - name: HOLDFAST_SEEDS
              value: "holdfast-nodes.holdfast.svc:7711"
            - name: HOLDFAST_TLS_CA_FILE
              value: "/etc/holdfast/tls/ca.crt"
            - name: HOLDFAST_TLS_CERT_FILE
              value: "/etc/holdfast/tls/tls.crt"
            - name: HOLDFAST_TLS_KEY_FILE
              value: "/etc/holdfast/tls/tls.key"
            - name: HOLDFAST_WEBHOOK_ALLOW
              value: "*"
            - name: HOLDFAST_WEBHOOK_DELIVERY
              value: "true"
            - name: HOLDFAST_WRAPPING_KEY_FILE
              value: "/etc/holdfast/auth/wrapping-key"
            - name: NODE_OPTIONS
              value: "--max-old-space-size=307"
          startupProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 2
            # The recovery of a large log.
            failureThreshold: 450
          livenessProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          resources:
            limits:
              memory: 768Mi
            requests:
              cpu: 500m
              memory: 768Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            - name: auth
              mountPath: /etc/holdfast/auth
              readOnly: true
            - name: https
              mountPath: /etc/holdfast/https
              readOnly: true
            - name: tls
              mountPath: /etc/holdfast/tls
              readOnly: true
      volumes:
        - name: tmp
          emptyDir: {}
        - name: auth
          secret:
            items:
            - key: root-key-sha256
              path: root-key-sha256
            - key: client-token
              path: client-token
            - key: metrics-token
              path: metrics-token
            - key: wrapping-key
              path: wrapping-key
            secretName: holdfast-auth
        - name: https
          secret:
            secretName: holdfast-tls
        - name: tls
          secret:
            secretName: holdfast-tls
---
# Source: holdfast/templates/data-node.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: data-node
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: holdfast
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.2.0
spec:
  replicas: 3
  serviceName: holdfast-nodes
  # All at once: a new cluster needs all its nodes, and nodes that leave wait for each other.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
      app.kubernetes.io/component: data-node
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
  template:
    metadata:
      labels:
        app.kubernetes.io/component: data-node
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/name: holdfast
    spec:
      serviceAccountName: holdfast-nodes
      enableServiceLinks: false
      terminationGracePeriodSeconds: 600
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: holdfast
                    app.kubernetes.io/instance: holdfast
                    app.kubernetes.io/component: data-node
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
              app.kubernetes.io/component: data-node
      containers:
        - name: data-node
          image: ghcr.io/holdfast/data-node:0.2.0
          imagePullPolicy: IfNotPresent
          args: [pod]
          ports:
            - { name: nodes, containerPort: 7711 }
            - { name: http, containerPort: 7721 }
          env:
            - name: HOLDFAST_ALLOW_INSECURE
              value: "unencrypted-disk"
            - name: HOLDFAST_CLIENT_TOKEN_FILE
              value: "/etc/holdfast/auth/client-token"
            - name: HOLDFAST_CLUSTER_ID
              value: "67daf08812a970e3cada7838a6978b62"
            - name: HOLDFAST_DATA_DIRECTORY
              value: "/var/lib/holdfast/data"
            - name: HOLDFAST_ENV
              value: "production"
            - name: HOLDFAST_HTTP_HOST
              value: "0.0.0.0"
            - name: HOLDFAST_LEAVE_MS
              value: "570000"
            - name: HOLDFAST_LISTEN_HOST
              value: "0.0.0.0"
            - name: HOLDFAST_MACHINE
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: HOLDFAST_MEMORY
              value: "614MiB"
            - name: HOLDFAST_METRICS_TOKEN_FILE
              value: "/etc/holdfast/auth/metrics-token"
            - name: HOLDFAST_NODE_TOKEN_FILE
              value: "/etc/holdfast/auth/node-token"
            - name: HOLDFAST_POD_ADDRESSES
              value: "holdfast-{ordinal}.holdfast-nodes.holdfast.svc:7711"
            - name: HOLDFAST_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: HOLDFAST_REPLICAS_URL
              value: "https://kubernetes.default.svc/apis/apps/v1/namespaces/holdfast/statefulsets/holdfast/scale"
            - name: HOLDFAST_TLS_CA_FILE
              value: "/etc/holdfast/tls/ca.crt"
            - name: HOLDFAST_TLS_CERT_FILE
              value: "/etc/holdfast/tls/tls.crt"
            - name: HOLDFAST_TLS_KEY_FILE
              value: "/etc/holdfast/tls/tls.key"
            - name: HOLDFAST_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: NODE_OPTIONS
              value: "--max-old-space-size=691"
          startupProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTP }
            periodSeconds: 2
            # The recovery of a large log.
            failureThreshold: 450
          livenessProbe:
            httpGet: { path: /healthz, port: http, scheme: HTTP }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTP }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          resources:
            limits:
              memory: 1536Mi
            requests:
              cpu: 500m
              memory: 1536Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /var/lib/holdfast
            - name: tmp
              mountPath: /tmp
            - name: auth
              mountPath: /etc/holdfast/auth
              readOnly: true
            - name: tls
              mountPath: /etc/holdfast/tls
              readOnly: true
      volumes:
        - name: tmp
          emptyDir: {}
        - name: auth
          secret:
            items:
            - key: node-token
              path: node-token
            - key: client-token
              path: client-token
            - key: metrics-token
              path: metrics-token
            secretName: holdfast-auth
        - name: tls
          secret:
            secretName: holdfast-tls
