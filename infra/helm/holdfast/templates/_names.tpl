{{/* StatefulSets add a hash of 11 characters to names in labels. */}}
{{- define "holdfast.fullname" -}}
{{- default .Release.Name .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "holdfast.nodes" -}}{{ include "holdfast.fullname" . }}-nodes{{- end -}}
{{- define "holdfast.gateway" -}}{{ include "holdfast.fullname" . }}-gateway{{- end -}}
{{- define "holdfast.admin" -}}{{ include "holdfast.fullname" . }}-admin{{- end -}}
{{- define "holdfast.valkey" -}}{{ include "holdfast.fullname" . }}-valkey{{- end -}}

{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end -}}

{{- define "holdfast.labels" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/part-of: holdfast
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ .root.Chart.Name }}-{{ .root.Chart.Version }}
{{- end -}}

{{- define "holdfast.clusterId" -}}
{{- .Values.clusterId | default (printf "%s/%s" .Release.Namespace (include "holdfast.fullname" .) | sha256sum | trunc 32) -}}
{{- end -}}

{{- define "holdfast.image" -}}
{{- $image := .root.Values.image -}}
{{- $digest := index $image.digests .name -}}
{{- if $digest -}}
{{ $image.registry }}/{{ .name }}@{{ $digest }}
{{- else -}}
{{ $image.registry }}/{{ .name }}:{{ $image.tag | default .root.Chart.AppVersion }}
{{- end -}}
{{- end -}}

{{- define "holdfast.authSecret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-auth" (include "holdfast.fullname" .)) -}}
{{- end -}}

{{- define "holdfast.nodeTlsSecret" -}}
{{- .Values.tls.nodeSecret | default (printf "%s-nodes-tls" (include "holdfast.fullname" .)) -}}
{{- end -}}

{{- define "holdfast.clientTlsSecret" -}}
{{- .Values.tls.clientSecret | default (printf "%s-clients-tls" (include "holdfast.fullname" .)) -}}
{{- end -}}

{{- define "holdfast.httpsSecret" -}}
{{- .Values.tls.httpsSecret | default (printf "%s-https-tls" (include "holdfast.fullname" .)) -}}
{{- end -}}

{{/* The Secret with the authority that Helm has created. */}}
{{- define "holdfast.authoritySecret" -}}{{ include "holdfast.fullname" . }}-authority{{- end -}}

{{/*
`tls.from`, with `auto` resolved. A release keeps its authority when cert-manager is installed later, because processes
with certificates of different authorities reject each other.
*/}}
{{- define "holdfast.tlsFrom" -}}
{{- if ne .Values.tls.from "auto" -}}
{{ .Values.tls.from }}
{{- else if lookup "v1" "Secret" .Release.Namespace (include "holdfast.authoritySecret" .) -}}
self-signed
{{- else if or .Values.tls.issuer.name (.Capabilities.APIVersions.Has "cert-manager.io/v1") -}}
cert-manager
{{- else -}}
self-signed
{{- end -}}
{{- end -}}

{{/* The protocol of gateways and of the admin app, and the name of their port. */}}
{{- define "holdfast.scheme" -}}
{{- and .Values.tls.https (ne .Values.tls.from "none") | ternary "https" "http" -}}
{{- end -}}

{{- define "holdfast.gatewayUrl" -}}
{{ include "holdfast.scheme" . }}://{{ include "holdfast.gateway" . }}:{{ .Values.gateway.service.port }}
{{- end -}}
