{{- $name := .Release.Name -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  # Headless, so each pod has a DNS name. Nodes must find each other before they are ready, so publish those pods too.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: http, port: 8098 }
    - { name: remote, port: 9001 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-http
  labels: { app: {{ $name }} }
spec:
  # For clients: any ready node can serve any request.
  selector: { app: {{ $name }} }
  ports:
    - { name: http, port: 8098, targetPort: http }
    - { name: dynamodb, port: 8000, targetPort: dynamodb }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-ready
  labels: { app: {{ $name }} }
spec:
  # This name resolves only while some pod is ready and not terminating, which preStop checks.
  clusterIP: None
  selector: { app: {{ $name }} }
  ports:
    - { name: remote, port: 9001 }
