{{- $schedule := .Values.admin.backups.schedule -}}
{{- if $schedule.cron }}
{{- if not (and .Values.admin.enabled .Values.admin.backups.to) }}
{{- fail "admin.backups.schedule needs admin.enabled and admin.backups.to" }}
{{- end }}
{{- $args := list "backup" "schedule" "--cron" $schedule.cron "--time-zone" $schedule.timeZone -}}
{{- range $period, $count := $schedule.keep -}}
{{- if $count }}{{ $args = concat $args (list (printf "--keep-%s" $period) (toString $count)) }}{{ end -}}
{{- end -}}
{{- $pod := printf "%s\ncontainers:\n%s" (include "holdfast.cliPod" .) (include "holdfast.cliContainer" (dict "root" . "name" "schedule" "args" $args)) -}}
# Stores the schedule in the cluster, and retries until that has started. The admin app makes the backups.
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job cannot be changed, so another pod needs another name. */}}
  name: {{ include "holdfast.fullname" . }}-schedule-{{ sha256sum $pod | trunc 8 }}
  labels: {{- include "holdfast.labels" (dict "root" . "component" "schedule") | nindent 4 }}
spec:
  backoffLimit: 20
  template:
    metadata:
      labels: {{- include "holdfast.selector" (dict "root" . "component" "schedule") | nindent 8 }}
    spec:
      restartPolicy: OnFailure
      {{- $pod | nindent 6 }}
{{- end }}
