{{/* The suffix of a service's full name. */}}
{{- define "dynamo.namespace" }}{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}{{ end }}

{{/* The domain of the pods' host names. */}}
{{- define "dynamo.domain" }}
{{- .Release.Name }}{{ if .Values.qualifiedNames }}.{{ include "dynamo.namespace" . }}{{ end }}
{{- end }}

{{- define "dynamo.secret" }}{{ .Values.secret | default .Release.Name }}{{ end }}

{{/* The number of nodes. An upgrade that omits the value must not decommission any. */}}
{{- define "dynamo.replicas" }}
{{- $current := dig "spec" "replicas" 3 (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) }}
{{- .Values.replicas | default $current | max 3 }}
{{- end }}

{{/* The directory with ca.crt and the nodes' certificate. */}}
{{- define "dynamo.certificates" }}
{{- if .Values.certManager.issuerRef }}/etc/dynamo-certificate{{ else }}/etc/dynamo-tls{{ end }}
{{- end }}

{{/* The zone of a pod, given the list of zones and its ordinal. */}}
{{- define "dynamo.zone" }}{{ (index (first .) (mod (last .) (len (first .)))).name }}{{ end }}

{{/* The part of a pod that nodes and jobs share. It ends inside the list of volumes. */}}
{{- define "dynamo.pod" -}}
automountServiceAccountToken: false
# Service links would define variables that start with DYNAMO_.
enableServiceLinks: false
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
volumes:
  - name: tls
    secret: { secretName: {{ include "dynamo.secret" . }}, defaultMode: 0440 }
  {{- if .Values.certManager.issuerRef }}
  - name: certificate
    secret: { secretName: {{ .Release.Name }}-certificate, defaultMode: 0440 }
  {{- end }}
  - name: tmp
    emptyDir: {}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The part of a container that nodes and jobs share. It ends inside the list of mounts. */}}
{{- define "dynamo.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: ["ALL"] }
volumeMounts:
  - { name: tls, mountPath: /etc/dynamo-tls, readOnly: true }
  {{- if .Values.certManager.issuerRef }}
  - { name: certificate, mountPath: /etc/dynamo-certificate, readOnly: true }
  {{- end }}
  - { name: tmp, mountPath: /tmp }
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* Defaults for the dynamo command, except for its URL. */}}
{{- define "dynamo.env" -}}
- { name: DYNAMO_CA_FILE, value: {{ include "dynamo.certificates" . }}/ca.crt }
- { name: DYNAMO_TOKEN_FILE, value: /etc/dynamo-tls/token }
{{- if .Values.offsite.encrypted }}
- { name: DYNAMO_OFFSITE_KEY_FILE, value: /etc/dynamo-tls/offsite-key }
{{- end }}
{{- with .Values.s3 }}{{ if .endpoint }}
- { name: DYNAMO_S3_ENDPOINT, value: {{ quote .endpoint }} }
- { name: DYNAMO_S3_REGION, value: {{ quote .region }} }
- { name: DYNAMO_S3_PATH_STYLE, value: {{ ternary "on" "off" .pathStyle | quote }} }
- { name: DYNAMO_S3_CREDENTIAL_CHAIN, value: {{ ternary "on" "off" .credentialChain | quote }} }
{{- with .caFile }}
- { name: DYNAMO_S3_CA_FILE, value: {{ quote . }} }
{{- end }}
{{- with .accessKeyId }}
- { name: DYNAMO_S3_ACCESS_KEY_ID, value: {{ quote . }} }
- { name: DYNAMO_S3_SECRET_FILE, value: /etc/dynamo-tls/s3-secret }
{{- end }}
{{- end }}{{ end }}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* The pod template of a job, given "root", "command" and optionally a "claim" to mount at /var/backups. */}}
{{- define "dynamo.job" -}}
{{- $name := .root.Release.Name -}}
metadata:
  labels: { app: {{ $name }}-job }
spec:
  restartPolicy: Never
  {{- include "dynamo.pod" .root | nindent 2 }}
    {{- with .claim }}
    - name: backups
      persistentVolumeClaim: { claimName: {{ . }} }
    {{- end }}
  containers:
    - name: dynamo
      command: {{ toJson .command }}
      env:
        # One node, because changes are staged at a node and a service would pick another for each connection.
        - { name: DYNAMO_URL, value: "https://{{ $name }}-0.{{ include "dynamo.domain" .root }}:8098" }
        {{- include "dynamo.env" .root | nindent 8 }}
      resources:
        requests: { cpu: 100m, memory: 256Mi }
        limits: { memory: 1Gi }
      {{- include "dynamo.container" .root | nindent 6 }}
        {{- if .claim }}
        - { name: backups, mountPath: /var/backups }
        {{- end }}
{{- end }}
