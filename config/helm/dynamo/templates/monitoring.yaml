{{- with .Values.monitoring }}{{ if .enabled }}
{{- $name := $.Release.Name }}
{{- $secret := include "dynamo.secret" $ -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .labels }}
spec:
  selector:
    matchLabels: { app: {{ $name }} }
  podMetricsEndpoints:
    - port: http
      path: /metrics
      scheme: https
      authorization:
        credentials: { name: {{ $secret }}, key: metrics-token }
      tlsConfig:
        serverName: {{ $name }}-http
        ca:
          secret:
            name: {{ if $.Values.certManager.issuerRef }}{{ $name }}-certificate{{ else }}{{ $secret }}{{ end }}
            key: ca.crt
      # The alerts expect this job, and an instance that outlasts the pod's IP address.
      relabelings:
        - { action: replace, targetLabel: job, replacement: dynamo }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- if .alerts }}
{{- $rules := $.Files.Get "prometheus-alerts.yml" | fromYaml }}
{{- if not $rules.groups }}
{{- $cause := "The chart's prometheus-alerts.yml has no rules: Git on Windows checks out this symbolic link as text." }}
{{- fail (print $cause " Replace it with a copy of config/prometheus-alerts.yml, or set monitoring.alerts=false.") }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson .labels }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- end }}{{ end }}
