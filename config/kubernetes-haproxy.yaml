# An optional addition to kubernetes.yaml: the DynamoDB endpoint https://dynamo-tables:8000, which avoids isolated pods
# while dynamo-http keeps them for ordinary buckets. See docs/operations/load-balancing.md#kubernetes.
apiVersion: v1
kind: Service
metadata:
  name: dynamo-tables
spec:
  selector: { app: dynamo-tables }
  ports:
    - { name: dynamodb, port: 8000 }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: dynamo-tables
data:
  haproxy.cfg: |
    global
        maxconn 4096

    resolvers cluster
        parse-resolv-conf
        accepted_payload_size 8192

    # TLS passes through to the nodes.
    defaults
        mode tcp
        timeout connect 1s
        timeout client 60s
        timeout server 60s
        retries 2
        option redispatch 1
        option srvtcpka
        srvtcpka-idle 1s
        srvtcpka-intvl 1s

    listen dynamodb
        bind :8000
        balance leastconn
        option httpchk GET /
        default-server check check-ssl ca-file /etc/dynamo-tls/ca.crt inter 1s fall 2 rise 2 tcp-ut 2s
        server-template node 16 "dynamo.${NAMESPACE}.svc.cluster.local:8000" resolvers cluster init-addr none
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dynamo-tables
spec:
  replicas: 2
  selector:
    matchLabels: { app: dynamo-tables }
  template:
    metadata:
      labels: { app: dynamo-tables }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 99
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: haproxy
          image: haproxy:3.0
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          readinessProbe:
            tcpSocket: { port: 8000 }
          lifecycle:
            # Gives the service time to stop routing to this pod.
            preStop:
              exec: { command: ["sleep", "5"] }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: config, mountPath: /usr/local/etc/haproxy }
            - { name: ca, mountPath: /etc/dynamo-tls }
      volumes:
        - name: config
          configMap: { name: dynamo-tables }
        - name: ca
          secret:
            secretName: dynamo
            items: [{ key: ca.crt, path: ca.crt }]
