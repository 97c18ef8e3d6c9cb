{{/* The Ingress of a gateway or of the admin app, if it is enabled. */}}
{{- define "holdfast.ingress" -}}
{{- $scheme := include "holdfast.scheme" .root -}}
{{- with .values.ingress }}
{{- if .enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $.name }}
  labels: {{- include "holdfast.labels" $ | nindent 4 }}
  {{- /* ingress-nginx ignores the appProtocol of a Service. */}}
  annotations: {{- merge (deepCopy .annotations) (dict "nginx.ingress.kubernetes.io/backend-protocol" (upper $scheme)) | toYaml | nindent 4 }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls:
    - hosts: [{{ .host | quote }}]
      secretName: {{ .tlsSecret }}
  {{- end }}
  rules:
    - host: {{ .host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $.name }}
                port: { name: {{ $scheme }} }
{{- end }}
{{- end }}
{{- end -}}

{{/* The values that are missing for each enabled Ingress to have TLS, separated by "and". */}}
{{- define "holdfast.plainIngresses" -}}
{{- $gateway := .Values.gateway.ingress -}}
{{- $admin := .Values.admin.ingress -}}
{{- compact (list
  (and $gateway.enabled (empty $gateway.tlsSecret) | ternary "gateway.ingress.tlsSecret" "")
  (and .Values.admin.enabled $admin.enabled (empty $admin.tlsSecret) | ternary "admin.ingress.tlsSecret" "")
) | join " and " -}}
{{- end -}}
