{{- /*
A pod follows its volume, so these claims pin it to the zone that the ring assumes. With a StatefulSet per zone, a
rolling update would stop one pod in every zone at once.
*/}}
{{- with $zones := .Values.zones }}
{{- range $i := until (int (include "dynamo.replicas" $)) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $.Release.Name }}-{{ $i }}
  labels: { app: {{ $.Release.Name }} }
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: ["ReadWriteOnce"]
  storageClassName: {{ (index $zones (mod $i (len $zones))).storageClass | quote }}
  resources:
    requests:
      storage: {{ $.Values.storage.size }}
{{- end }}
{{- end }}
