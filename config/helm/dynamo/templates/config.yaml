{{- define "dynamo.keyPair" }}
{{- if .Values.certManager.issuerRef -}}
certificate = "/etc/dynamo-certificate/tls.crt"
key-file = "/etc/dynamo-certificate/tls.key"
{{- else -}}
certificate = "/etc/dynamo-tls/node.pfx"
{{- end }}
{{- end }}

{{- $name := .Release.Name }}
{{- $zones := list }}
{{- range .Values.zones }}{{ $zones = append $zones .name }}{{ end }}
{{- $layout := printf "%d partitions and the zones %v" (int .Values.partitions) $zones }}
{{- $installed := dig "data" "layout" $layout (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- if ne $installed $layout }}
{{- fail (printf "The cluster has %s, which cannot change to %s." $installed $layout) }}
{{- end }}
{{- if and (hasPrefix "s3:" .Values.offsite.location) (not .Values.s3.endpoint) }}
{{- fail "offsite.location is in S3, so s3.endpoint is required." }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
data:
  layout: {{ quote $layout }}
  reloadable.conf: |
    include "node.conf"
    dynamo.dynamodb.access-keys = [
      { id = admin, may = administer, secret-file = "/etc/dynamo-tls/token" }
      {{- range .Values.accessKeys }}
      {{ toJson (merge (dict "secret-file" (printf "/etc/dynamo-tls/%s.secret" .id)) .) }}
      {{- end }}
    ]
    {{- with .Values.reloadableConfig }}{{ nindent 4 . }}{{ end }}
  node.conf: |
    dynamo {
      cluster {
        name = {{ $name }}
        partitions = {{ int .Values.partitions }}
        members = [
          {{- range $i := until 3 }}
          {{- $host := printf "%s-%d.%s" $name $i (include "dynamo.domain" $) }}
          {{- with $.Values.zones }}
          { name = {{ $name }}-{{ $i }}, host = "{{ $host }}", port = 9001, zone = "{{ include "dynamo.zone" (list . $i) }}" }
          {{- else }}
          "{{ $name }}-{{ $i }}@{{ $host }}:9001"
          {{- end }}
          {{- end }}
        ]
        key-file = "/etc/dynamo-tls/key"
      }
      node.name = ${POD_NAME}
      remote {
        bind-host = "0.0.0.0"
        # Mutual TLS: nodes accept only certificates signed by ca.crt, which the pod's arguments set as ca-file.
        tls {
          enabled = on
          {{- include "dynamo.keyPair" . | nindent 10 }}
          verify-dialled = on
          verify-callers = on
        }
      }
      http {
        host = "*"
        port = 8098
        token-file = "/etc/dynamo-tls/token"
        {{- if .Values.monitoring.enabled }}
        tokens = [{ name = prometheus, token-file = "/etc/dynamo-tls/metrics-token", may = read }]
        {{- end }}
        drain-timeout = 20s
        tls {
          enabled = on
          {{- include "dynamo.keyPair" . | nindent 10 }}
        }
      }
      # If you set riak.port, Protocol Buffers clients must use StartTLS.
      riak.require-tls = on
      storage.folder = "/var/lib/dynamo/data"
      {{- with .Values.s3 }}{{ if .endpoint }}
      s3 {
        endpoint = {{ quote .endpoint }}
        region = {{ quote .region }}
        path-style = {{ .pathStyle }}
        credential-chain = {{ .credentialChain }}
        ca-file = {{ quote .caFile }}
        {{- with .accessKeyId }}
        access-key { id = {{ quote . }}, secret-file = "/etc/dynamo-tls/s3-secret" }
        {{- end }}
      }
      {{- end }}{{ end }}
      {{- with .Values.offsite }}{{ if .location }}
      offsite {
        location = {{ quote .location }}
        base-every = {{ quote .baseEvery }}
        retention = {{ quote .retention }}
        {{- if .encrypted }}
        key-file = "/etc/dynamo-tls/offsite-key"
        {{- end }}
      }
      {{- end }}{{ end }}
    }
    {{- with .Values.config }}{{ nindent 4 . }}{{ end }}
