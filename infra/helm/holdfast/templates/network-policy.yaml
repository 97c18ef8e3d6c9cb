{{- if .Values.networkPolicy.enabled }}
{{- $context := dict "root" . "component" "data-node" -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "holdfast.nodes" . }}
  labels: {{- include "holdfast.labels" $context | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "holdfast.selector" $context | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: nodes
        - port: http
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: {{ .Release.Name }}
    {{- with .Values.networkPolicy.dataNodeClients }}
    - ports:
        - port: nodes
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports:
        - port: http
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- if .Values.admin.enabled }}
{{- $admin := dict "root" . "component" "admin" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "holdfast.admin" . }}
  labels: {{- include "holdfast.labels" $admin | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "holdfast.selector" $admin | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: {{ include "holdfast.scheme" . }}
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: {{ .Release.Name }}
        {{- with .Values.networkPolicy.adminClients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
