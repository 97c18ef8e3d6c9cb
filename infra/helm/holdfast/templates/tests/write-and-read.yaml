{{- /* `helm test`: writes a key over a gateway, reads it, and deletes it. Each step is one command. */ -}}
{{- $name := printf "%s-test" (include "holdfast.fullname" .) -}}
{{- $steps := list (list "put" "helm-test" "works") (list "get" "helm-test") (list "del" "helm-test") -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}
  labels: {{- include "holdfast.labels" (dict "root" . "component" "test") | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  {{- include "holdfast.cliPod" . | nindent 2 }}
  {{- range $i, $step := $steps }}
  {{ if eq $i 0 }}initContainers:{{ else if eq $i 2 }}containers:{{ end }}
    {{- include "holdfast.cliContainer" (dict "root" $ "name" (first $step) "args" $step) | nindent 4 }}
  {{- end }}
  {{- /* The command waits for its job, which runs only if the queue delivers it. */}}
  {{- if and .Values.admin.enabled .Values.admin.bullmq.enabled }}
    {{- include "holdfast.cliContainer" (dict "root" . "name" "job" "args" (list "job" "start" "statement" "query=DELETE FROM default WHERE _key = 'helm-test-job'")) | nindent 4 }}
  {{- end }}
