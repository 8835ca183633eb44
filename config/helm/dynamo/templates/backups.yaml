{{- with .Values.offsite }}{{ if and .location .images.schedule }}
{{- $name := print $.Release.Name "-backup" }}
{{- $command := list "dynamo" "backup" "--all" "--to" "/var/backups/images" "--offsite" .location }}
{{- $command = concat $command .images.extraArgs -}}
# The previous images make a run incremental, and let it notice a cluster that has lost its data.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: ["ReadWriteOnce"]
  {{- with .images.class }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .images.size }}
---
{{- $bind := include "dynamo.job" (dict "root" $ "command" (list "true") "claim" $name) }}
# Most storage classes bind a claim only when a pod uses it, and --wait waits until it is bound.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-bind-{{ sha256sum $bind | trunc 8 }}
spec:
  template:
    {{- $bind | nindent 4 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
spec:
  schedule: {{ quote .images.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ int .images.deadlineSeconds }}
      template:
        {{- include "dynamo.job" (dict "root" $ "command" $command "claim" $name) | nindent 8 }}
{{- end }}{{ end }}
