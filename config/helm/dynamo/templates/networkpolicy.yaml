{{- if .Values.networkPolicy.enabled }}
{{- $name := .Release.Name -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 8098 }, { port: 8000 }, { port: 9001 }]
      from:
        - podSelector:
            matchExpressions:
              - { key: app, operator: In, values: [{{ $name }}, {{ $name }}-job, {{ $name }}-tables] }
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
