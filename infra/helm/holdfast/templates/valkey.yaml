{{- $bullmq := .Values.admin.bullmq -}}
{{- if and .Values.admin.enabled $bullmq.enabled (not $bullmq.existingSecret) }}
{{- $name := include "holdfast.valkey" . -}}
{{- /* Valkey runs on the machines that the admin app may use. */ -}}
{{- $context := dict "root" . "component" "valkey" "values" .Values.admin -}}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict -}}
{{- $password := $data.password | default (randAlphaNum 48 | b64enc) | b64dec -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
type: Opaque
data:
  password: {{ $password | b64enc }}
  url: {{ printf "redis://:%s@%s:6379" $password $name | b64enc }}
  valkey.conf: {{ printf "requirepass %s\n" $password | b64enc }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  replicas: 1
  # Two pods behind the Service would be two separate queues.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- include "holdfast.selector" $context | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.selector" $context | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- include "holdfast.placement" $context | nindent 6 }}
      containers:
        - name: valkey
          image: {{ $bullmq.valkey.image }}
          command: [valkey-server]
          args: ['$(CONFIG_FILE)', --save, '']
          env:
            - { name: CONFIG_FILE, value: /etc/valkey/valkey.conf }
          ports:
            - { name: redis, containerPort: 6379 }
          readinessProbe:
            tcpSocket: { port: redis }
            periodSeconds: 2
          resources: {{- toYaml $bullmq.valkey.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.containerSecurityContext | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/valkey, readOnly: true }
      volumes:
        - name: config
          secret:
            secretName: {{ $name }}
            items: [{ key: valkey.conf, path: valkey.conf }]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  selector: {{- include "holdfast.selector" $context | nindent 4 }}
  ports:
    - { name: redis, port: 6379, targetPort: redis }
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "holdfast.selector" $context | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: redis
      from:
        - podSelector:
            matchLabels: {{- include "holdfast.selector" (dict "root" . "component" "admin") | nindent 14 }}
{{- end }}
{{- end }}
