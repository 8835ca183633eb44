{{- define "dynamo.grow" -}}
# A join is committed only once the pod runs, because a missing node would block all later changes.
for node; do
  echo "Waiting for ${node%=*}."
  until timeout 5 bash -c ": </dev/tcp/${node%=*}.{{ include "dynamo.domain" . }}/8098" 2>/dev/null; do sleep 1; done
done
dynamo wait has-data && exec dynamo cluster grow "$@"
{{- end }}

{{- $name := .Release.Name }}
{{- $replicas := int (include "dynamo.replicas" .) }}
{{- $shrink := list "dynamo" "cluster" "shrink" "--keep" }}
{{- $grow := list "bash" "-c" (include "dynamo.grow" .) "grow" }}
{{- range $i := until $replicas }}
{{- $node := printf "%s-%d" $name $i }}
{{- $shrink = append $shrink $node }}
{{- with $.Values.zones }}{{ $node = printf "%s=%s" $node (include "dynamo.zone" (list . $i)) }}{{ end }}
{{- if ge $i 3 }}{{ $grow = append $grow $node }}{{ end }}
{{- end -}}
# Helm changes the StatefulSet only after this job has succeeded.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shrink
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    {{- include "dynamo.job" (dict "root" . "command" $shrink) | nindent 4 }}
{{- if gt $replicas 3 }}
{{- $pod := include "dynamo.job" (dict "root" . "command" $grow) }}
{{- $job := printf "%s-grow-%s" $name (print $pod .Release.Revision | sha256sum | trunc 8) }}
---
# This is not a hook: with --wait, a hook would run after the new pods are ready, which they are only once joined.
# A job is immutable and runs once, so its name changes with its content and with every revision.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
spec:
  backoffLimit: 20
  template:
    {{- $pod | nindent 4 }}
---
# After a failed scale-down, the completed job above still exists, so a rollback would not rejoin the nodes.
# A hook of the same name makes Helm delete it first.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    {{- include "dynamo.job" (dict "root" . "command" (list "true")) | nindent 4 }}
{{- end }}
