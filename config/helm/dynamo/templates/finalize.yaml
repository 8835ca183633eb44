{{- $finalize := toString (.Values.upgrade).finalize }}
{{- if has $finalize (list "true" (.Values.image.tag | default .Chart.AppVersion)) }}
{{- $script := "until dynamo wait safe-to-stop && dynamo upgrade finalize --confirm; do sleep 5; done" -}}
# Without --wait, Helm starts this job during the rollout, and the command fails until every pod is upgraded.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-finalize
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  # Helm's default timeout. A job that outlived its command could finalize when no operator expects it.
  activeDeadlineSeconds: 300
  template:
    {{- include "dynamo.job" (dict "root" . "command" (list "bash" "-c" $script)) | nindent 4 }}
{{- end }}
