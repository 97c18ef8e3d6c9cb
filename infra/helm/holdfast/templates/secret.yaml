{{- if not .Values.auth.existingSecret }}
{{- $name := include "holdfast.authSecret" . -}}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" (dict "root" . "component" "auth") | nindent 4 }}
  annotations:
    # The volumes are kept as well.
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{- $rootKeys := index $data "root-key" | default (randAlphaNum 48 | b64enc) }}
  {{- $digests := list }}
  {{- range regexFindAll "\\S+" (b64dec $rootKeys) -1 }}
  {{- $digests = append $digests (sha256sum .) }}
  {{- end }}
  root-key: {{ $rootKeys }}
  # Gateways and the admin app get only this.
  root-key-sha256: {{ join "\n" $digests | b64enc }}
  {{- range list "node-token" "client-token" "metrics-token" }}
  {{ . }}: {{ index $data . | default (randAlphaNum 48 | b64enc) }}
  {{- end }}
  wrapping-key: {{ index $data "wrapping-key" | default (randAlphaNum 48 | sha256sum | b64enc) }}
{{- end }}
