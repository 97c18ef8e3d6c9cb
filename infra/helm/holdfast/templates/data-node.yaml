{{- $name := include "holdfast.fullname" . -}}
{{- $nodes := include "holdfast.nodes" . -}}
{{- $values := .Values.dataNode -}}
{{- $context := dict "root" . "name" $nodes "component" "data-node" "values" $values "resources" $values.resources "heapPercent" 45 -}}
{{- /* The current number, if none is given: without it, the API would set the replicas to 1. */ -}}
{{- $current := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $replicas := 3 -}}
{{- if not (kindIs "invalid" $values.replicas) -}}
{{- $replicas = $values.replicas -}}
{{- else if $current -}}
{{- $replicas = $current.spec.replicas -}}
{{- end -}}
{{- /* The controller restarts the last pod even if another is down. Without any ready pod, there is nothing to lose.
No pre-rollback hook repeats this: --rollback-on-failure runs it just when a new pod is not ready. */ -}}
{{- $ready := dig "status" "readyReplicas" 0 $current | int -}}
{{- $wanted := dig "spec" "replicas" 0 $current | int -}}
{{- if and (gt $ready 0) (lt $ready $wanted) (ne (int .Values.forceRevision) .Release.Revision) -}}
{{- fail (printf "Only %d of %d data nodes are ready, so an upgrade could take the majority away. Repair them first. If this upgrade is the repair, add --set forceRevision=%d." $ready $wanted .Release.Revision) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $nodes }}
  # All at once: a new cluster needs all its nodes, and nodes that leave wait for each other.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "holdfast.selector" $context | nindent 6 }}
  persistentVolumeClaimRetentionPolicy:
    whenScaled: {{ $values.persistence.whenScaled }}
    whenDeleted: {{ $values.persistence.whenDeleted }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $values.persistence.size }}
  template:
    metadata:
      {{- include "holdfast.podMetadata" $context | nindent 6 }}
    spec:
      serviceAccountName: {{ $nodes }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add $values.leaveSeconds 30 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- include "holdfast.placement" $context | nindent 6 }}
      containers:
        - name: data-node
          image: {{ include "holdfast.image" (dict "root" . "name" "data-node") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [pod]
          ports:
            - { name: nodes, containerPort: 7711 }
            - { name: http, containerPort: 7721 }
          env:
            {{- $env := include "holdfast.connectionEnv" $context | fromYaml -}}
            {{- $_ := set $env "HOLDFAST_POD_NAME" (dict "fieldRef" (dict "fieldPath" "metadata.name")) -}}
            {{- $_ := set $env "HOLDFAST_MACHINE" (dict "fieldRef" (dict "fieldPath" "spec.nodeName")) -}}
            {{- /* Kubernetes 1.35 and later copy this label from the machine; otherwise it is empty. */ -}}
            {{- $_ := set $env "HOLDFAST_ZONE" (dict "fieldRef" (dict "fieldPath" "metadata.labels['topology.kubernetes.io/zone']")) -}}
            {{- $_ := set $env "HOLDFAST_POD_ADDRESSES" (printf "%s-{ordinal}.%s.%s.svc:7711" $name $nodes .Release.Namespace) -}}
            {{- $_ := set $env "HOLDFAST_REPLICAS_URL" (printf "https://kubernetes.default.svc/apis/apps/v1/namespaces/%s/statefulsets/%s/scale" .Release.Namespace $name) -}}
            {{- $_ := set $env "HOLDFAST_LEAVE_MS" (printf "%d000" (int $values.leaveSeconds)) -}}
            {{- $_ := set $env "HOLDFAST_NODE_TOKEN_FILE" "/etc/holdfast/auth/node-token" -}}
            {{- $_ := set $env "HOLDFAST_DATA_DIRECTORY" "/var/lib/holdfast/data" -}}
            {{- $_ := set $env "HOLDFAST_MEMORY" (printf "%dMiB" (div (mul (include "holdfast.memoryMiB" $values.resources | int) 40) 100)) -}}
            {{- if .Values.encryption.existingSecret }}{{ $_ := set $env "HOLDFAST_ENCRYPTION_KEY_FILE" "/etc/holdfast/encryption/encryption-key" }}{{ end -}}
            {{- $_ := set $env "HOLDFAST_LISTEN_HOST" .Values.listenHost -}}
            {{- $_ := set $env "HOLDFAST_HTTP_HOST" .Values.listenHost -}}
            {{- include "holdfast.env" (list $env $values.env) | trim | nindent 12 }}
          {{- include "holdfast.probes" "http" | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.containerSecurityContext | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/holdfast
            {{- include "holdfast.mounts" $context | nindent 12 }}
      volumes:
        {{- include "holdfast.volumes" $context | nindent 8 }}
---
# The address of each node, also while it is not ready: nodes need each other to become so.
apiVersion: v1
kind: Service
metadata:
  name: {{ $nodes }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.selector" $context | nindent 4 }}
  ports:
    - { name: nodes, port: 7711, targetPort: nodes }
    - { name: http, port: 7721, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $nodes }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "holdfast.selector" $context | nindent 6 }}
---
{{ include "holdfast.serviceAccount" $context }}
---
# The wanted number of nodes, and nothing else.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $nodes }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ $name }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $nodes }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $nodes }}
subjects:
  - kind: ServiceAccount
    name: {{ $nodes }}
    namespace: {{ .Release.Namespace }}
