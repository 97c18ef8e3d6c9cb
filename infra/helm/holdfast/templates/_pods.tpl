{{/* The limit in MiB of a container with these resources; its heap gets a share of it. */}}
{{- define "holdfast.memoryMiB" -}}
{{- $memory := .limits.memory -}}
{{- $number := regexFind "^[0-9]+" $memory | int -}}
{{- hasSuffix "Gi" $memory | ternary (mul $number 1024) $number -}}
{{- end -}}

{{/*
Environment of a container from `env`, a map by variable. A map, because the API refuses a variable that occurs twice:
the values of the user replace those of the chart.
*/}}
{{- define "holdfast.env" -}}
{{- range $name, $value := . }}
- name: {{ $name }}
  {{- if kindIs "map" $value }}
  valueFrom: {{- toYaml $value | nindent 4 }}
  {{- else }}
  value: {{ $value | toString | quote }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Settings of every process that connects to data nodes. */}}
{{- define "holdfast.connectionEnv" -}}
HOLDFAST_CLUSTER_ID: {{ include "holdfast.clusterId" .root | quote }}
HOLDFAST_ENV: production
HOLDFAST_CLIENT_TOKEN_FILE: /etc/holdfast/auth/client-token
{{- if ne .root.Values.tls.from "none" }}
HOLDFAST_TLS_CERT_FILE: /etc/holdfast/tls/tls.crt
HOLDFAST_TLS_KEY_FILE: /etc/holdfast/tls/tls.key
HOLDFAST_TLS_CA_FILE: /etc/holdfast/tls/ca.crt
{{- end }}
NODE_OPTIONS: --max-old-space-size={{ div (mul (include "holdfast.memoryMiB" .resources | int) .heapPercent) 100 }}
{{- end -}}

{{/* Settings of the apps in front of the data nodes. */}}
{{- define "holdfast.appEnv" -}}
HOLDFAST_HTTP_HOST: {{ .root.Values.listenHost | quote }}
HOLDFAST_ROOT_KEY_FILE: /etc/holdfast/auth/root-key
HOLDFAST_SEEDS: {{ include "holdfast.nodes" .root }}.{{ .root.Release.Namespace }}.svc:7711
{{ include "holdfast.connectionEnv" . }}
{{- end -}}

{{- define "holdfast.securityContext" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch
seccompProfile:
  type: RuntimeDefault
{{- end -}}

{{- define "holdfast.containerSecurityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end -}}

{{/* Liveness does not depend on other processes: a restart repairs no lost quorum. */}}
{{- define "holdfast.probes" -}}
startupProbe:
  httpGet: { path: /healthz, port: http }
  periodSeconds: 2
  # The recovery of a large log.
  failureThreshold: 450
livenessProbe:
  httpGet: { path: /healthz, port: http }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: { path: /readyz, port: http }
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 1
{{- end -}}

{{- define "holdfast.mounts" -}}
- name: auth
  mountPath: /etc/holdfast/auth
  readOnly: true
- name: tmp
  mountPath: /tmp
{{- if ne .Values.tls.from "none" }}
- name: tls
  mountPath: /etc/holdfast/tls
  readOnly: true
{{- end }}
{{- end -}}

{{- define "holdfast.volumes" -}}
- name: auth
  secret:
    secretName: {{ include "holdfast.authSecret" .root }}
    items:
      {{- range .keys }}
      - key: {{ . }}
        path: {{ . }}
      {{- end }}
- name: tmp
  emptyDir: {}
{{- if ne .root.Values.tls.from "none" }}
- name: tls
  secret:
    secretName: {{ .tlsSecret }}
{{- end }}
{{- end -}}

{{/* Where the pods of a component run. `hard`: never two on one machine. */}}
{{- define "holdfast.placement" -}}
{{- $labels := include "holdfast.selector" . -}}
{{- with .values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
affinity:
  podAntiAffinity:
    {{- if eq (.values.antiAffinity | default "soft") "hard" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{- $labels | nindent 12 }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
    {{- end }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- $labels | nindent 8 }}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- end -}}
