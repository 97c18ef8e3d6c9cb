{{- if .Values.admin.enabled }}
{{- $name := include "holdfast.admin" . -}}
{{- $values := .Values.admin -}}
{{- $context := dict "root" . "component" "admin" "values" $values "resources" $values.resources "heapPercent" 40 -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- include "holdfast.selector" $context | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.selector" $context | nindent 8 }}
      {{- with $values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "holdfast.securityContext" . | nindent 8 }}
      {{- include "holdfast.placement" $context | nindent 6 }}
      containers:
        - name: admin
          image: {{ include "holdfast.image" (dict "root" . "name" "admin") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          ports:
            - { name: http, containerPort: 7800 }
          env:
            {{- $env := include "holdfast.appEnv" $context | fromYaml -}}
            {{- $_ := set $env "HOLDFAST_NODE_HTTP_PORT" "7721" -}}
            {{- $_ := set $env "HOLDFAST_GATEWAYS" (printf "http://%s:%d" (include "holdfast.gateway" .) (int .Values.gateway.service.port)) -}}
            {{- with $values.backups.to }}{{ $_ := set $env "HOLDFAST_BACKUP_TO" . }}{{ end -}}
            {{- if $values.backups.log }}{{ $_ := set $env "HOLDFAST_BACKUP_LOG" "true" }}{{ end -}}
            {{- include "holdfast.env" (merge (deepCopy $values.env) $env) | trim | nindent 12 }}
          {{- with $values.backups.existingSecret }}
          envFrom:
            - secretRef: { name: {{ . }} }
          {{- end }}
          {{- include "holdfast.probes" . | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          securityContext: {{- include "holdfast.containerSecurityContext" . | nindent 12 }}
          volumeMounts:
            {{- include "holdfast.mounts" . | nindent 12 }}
      volumes:
        {{- include "holdfast.volumes" (dict "root" . "keys" (list "root-key" "client-token") "tlsSecret" (include "holdfast.clientTlsSecret" .)) | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  selector: {{- include "holdfast.selector" $context | nindent 4 }}
  ports:
    - { name: http, port: 7800, targetPort: http }
{{- end }}
