{{- with .Values.certManager }}{{ if .issuerRef }}
{{- $name := $.Release.Name }}
{{- if not $.Values.qualifiedNames }}{{ fail "certManager requires qualifiedNames, for its wildcard name." }}{{ end -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
spec:
  secretName: {{ $name }}-certificate
  issuerRef: {{ toJson .issuerRef }}
  privateKey: { algorithm: ECDSA, size: 256 }
  usages: [digital signature, server auth, client auth]
  dnsNames:
    # Nodes accept only peers whose certificate has this first name, so it is unique to the release.
    - {{ include "dynamo.domain" $ }}
    - "*.{{ include "dynamo.domain" $ }}"
    {{- range list "http" "tables" }}
    - {{ $name }}-{{ . }}
    - {{ $name }}-{{ . }}.{{ $.Release.Namespace }}
    - {{ $name }}-{{ . }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}-{{ . }}.{{ include "dynamo.namespace" $ }}
    {{- end }}
    - localhost
    {{- range .extraDnsNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}{{ end }}
