# A cluster of three nodes on Kubernetes, with TLS and a token. Build the image (config/Dockerfile), put its name below, and make the
# secrets. The certificate is good for 16 pods, for the service and for localhost:
#
#   dynamo certificates create --host dynamo-http $(printf -- '--host dynamo-%d.dynamo ' {0..15})
#   kubectl create secret generic dynamo --from-literal=key=$(openssl rand -hex 32) --from-literal=token=$(openssl rand -hex 16) \
#     --from-file=certificates/node.pfx --from-file=certificates/ca.crt
#   kubectl apply -f config/kubernetes.yaml
#   kubectl exec dynamo-0 -- dotnet dynamo.dll status
#
# All of the secret can be changed while the pods serve, in the steps of docs/operations/security.md: 'kubectl create secret ... --dry-run=client -o yaml |
# kubectl apply -f -'. The pods have it a minute or two later.
#
# Clients ask https://dynamo-http:8098 and trust ca.crt.
#
# A pod's name is its node's name, for life, and its volume is that node's data folder. The first three are the cluster's first members and
# stay in the list for good. To grow: kubectl scale statefulset dynamo --replicas=4, then 'dynamo cluster join dynamo-3' and commit.
# To shrink: 'dynamo cluster leave dynamo-3', commit, wait until 'dynamo cluster status' lists it no more, and scale down.
apiVersion: v1
kind: Service
metadata:
  name: dynamo
  labels: { app: dynamo }
spec:
  # Headless: every pod has a DNS name of its own, also while it is not ready, since nodes find each other before they are.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: dynamo }
  ports:
    - { name: http, port: 8098 }
    - { name: remote, port: 9001 }
---
apiVersion: v1
kind: Service
metadata:
  name: dynamo-http
  labels: { app: dynamo }
spec:
  # For clients: any node that is ready takes any request.
  selector: { app: dynamo }
  ports:
    - { name: http, port: 8098, targetPort: http }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: dynamo
data:
  node.conf: |
    dynamo {
      cluster {
        name = dynamo
        partitions = 256
        members = [
          "dynamo-0@dynamo-0.dynamo:9001"
          "dynamo-1@dynamo-1.dynamo:9001"
          "dynamo-2@dynamo-2.dynamo:9001"
        ]
        key-file = "/etc/dynamo-tls/key"
      }
      node.name = ${POD_NAME}
      remote {
        bind-host = "0.0.0.0"
        # Nodes and clients of Akka.Remote speak only to those whose certificate ca.crt vouches for.
        tls {
          enabled = on
          certificate = "/etc/dynamo-tls/node.pfx"
          verify-dialled = on
          verify-callers = on
        }
      }
      http {
        host = "*"
        port = 8098
        token-file = "/etc/dynamo-tls/token"
        drain-timeout = 20s
        tls {
          enabled = on
          certificate = "/etc/dynamo-tls/node.pfx"
        }
      }
      storage.folder = "/var/lib/dynamo/data"
    }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dynamo
spec:
  # One at a time: with N=3 and R=W=2 every key stays readable and writeable.
  maxUnavailable: 1
  selector:
    matchLabels: { app: dynamo }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dynamo
spec:
  serviceName: dynamo
  replicas: 3
  # All at once: a cluster that was switched off starts in any order.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: dynamo }
  template:
    metadata:
      labels: { app: dynamo }
    spec:
      # More than drain-timeout and the pause before it together.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: dynamo }
      containers:
        - name: dynamo
          image: dynamo:latest
          # Who is no first member says where it is; first members must not.
          command: ["bash", "-c"]
          args:
            - |
              ordinal=${POD_NAME##*-}
              if [ "$ordinal" -ge 3 ]; then set -- -D "dynamo.node.address=$POD_NAME.dynamo:9001"; fi
              exec dotnet Dynamo.Node.dll --config /etc/dynamo/node.conf "$@"
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Whom the node trusts.
            - { name: SSL_CERT_FILE, value: /etc/dynamo-tls/ca.crt }
            # For the command dynamo in the pod.
            - { name: DYNAMO_URL, value: "https://localhost:8098" }
            - { name: DYNAMO_CA_FILE, value: /etc/dynamo-tls/ca.crt }
            - { name: DYNAMO_TOKEN_FILE, value: /etc/dynamo-tls/token }
          ports:
            - { name: http, containerPort: 8098 }
            - { name: remote, containerPort: 9001 }
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
          lifecycle:
            preStop:
              # Until the services have noticed that this pod is going.
              exec: { command: ["sleep", "5"] }
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/dynamo }
            - { name: config, mountPath: /etc/dynamo }
            - { name: tls, mountPath: /etc/dynamo-tls, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: dynamo }
        - name: tls
          secret:
            secretName: dynamo
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 20Gi
