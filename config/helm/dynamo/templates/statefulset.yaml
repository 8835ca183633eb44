{{- $name := .Release.Name }}
{{- /* The values whose change restarts the pods. Versions before 0.9.0 cannot reload. */}}
{{- $reloads := not (regexMatch "^v?0\\.[0-8]\\." (toString .Values.image.tag)) }}
{{- $fixed := dict "Release" .Release "Values" (ternary (omit .Values "accessKeys" "reloadableConfig") .Values $reloads) -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  # Evict one pod at a time: with N=3 and R=W=2, every key stays readable and writable.
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  serviceName: {{ $name }}
  replicas: {{ include "dynamo.replicas" . }}
  # Start all pods at once: a stopped cluster can restart in any order.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: { app: {{ $name }} }
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/config.yaml") $fixed | sha256sum | quote }}
    spec:
      # Must exceed shutdown-delay and drain-timeout, plus the longest time that preStop takes.
      terminationGracePeriodSeconds: 690
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ $name }} }
      {{- include "dynamo.pod" . | nindent 6 }}
        - name: config
          configMap: { name: {{ $name }} }
        - name: maintenance
          configMap: { name: {{ $name }}-maintenance, optional: true }
      containers:
        - name: dynamo
          # Nodes beyond the initial members must set their own address; initial members must not.
          # Newer settings are not in node.conf, which pods of earlier versions still read during an upgrade.
          command: ["bash", "-c"]
          args:
            - |
              trap exit TERM
              hold=/etc/dynamo-maintenance/$POD_NAME
              if [ -e "$hold" ]; then echo "$POD_NAME is held by the ConfigMap {{ $name }}-maintenance."; fi
              while [ -e "$hold" ]; do sleep 1; done
              ordinal=${POD_NAME##*-}
              if [ "$ordinal" -ge 3 ]; then set -- -D "dynamo.node.address=$POD_NAME.{{ include "dynamo.domain" . }}:9001"; fi
              {{- if $reloads }}
              # The kubelet updates each volume in its own time, so a new key's secret may arrive after its entry.
              state() { cat /etc/dynamo/reloadable.conf; echo /etc/dynamo-tls/*; }
              node=$BASHPID seen=$(state)
              while sleep 5 && kill -0 $node 2>/dev/null; do
                now=$(state)
                if [ "$now" != "$seen" ]; then seen=$now; kill -HUP $node; fi
              done &
              {{- end }}
              if [ -d native ]; then program='bash Dynamo.Node'; else program='dotnet Dynamo.Node.dll'; fi
              exec $program --config /etc/dynamo/reloadable.conf "$@" \
                -D 'dynamo.remote.tls.ca-file={{ include "dynamo.certificates" . }}/ca.crt' \
                -D 'dynamo.http.shutdown-delay=10s' \
                -D 'dynamo.dynamodb.port=8000'
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Defaults for the dynamo command inside the pod.
            - { name: DYNAMO_URL, value: "https://localhost:8098" }
            {{- include "dynamo.env" . | nindent 12 }}
          ports:
            - { name: http, containerPort: 8098 }
            - { name: dynamodb, containerPort: 8000 }
            - { name: remote, containerPort: 9001 }
          # This is a startup probe because it must hold only once: as a readiness probe, it would take serving pods out
          # of the service. It needs a majority of the pods, not all. Refilling can take days and must not be killed.
          # Like preStop, it also works with images up to 0.7.0, which have no dynamo on their PATH.
          startupProbe:
            exec: { command: ["dotnet", "dynamo.dll", "wait", "has-data", "--timeout", "60"] }
            periodSeconds: 2
            timeoutSeconds: 90
            failureThreshold: 1000000
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
            # A node that does not respond is not worth waiting for in preStop.
            terminationGracePeriodSeconds: 30
          # It must fail well within shutdown-delay, for which a leaving node keeps serving.
          readinessProbe:
            httpGet: { path: /health/ready, port: {{ .Values.readinessPort }}, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            preStop:
              # Waiting is pointless if the node is not running (exit code 3), or if no pod is left to serve clients.
              # The lookup of the API server tells the latter from an outage of DNS.
              exec:
                command:
                  - bash
                  - -c
                  - |
                    until dotnet dynamo.dll wait safe-to-stop "$POD_NAME" --allow-downtime --timeout 5; do
                      if [ $? = 3 ] || [ $SECONDS -ge 600 ]; then break; fi
                      if ! getent hosts {{ $name }}-ready && getent hosts kubernetes.default; then break; fi
                      sleep 1
                    done
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "dynamo.container" . | nindent 10 }}
            - { name: data, mountPath: /var/lib/dynamo }
            - { name: config, mountPath: /etc/dynamo }
            - { name: maintenance, mountPath: /etc/dynamo-maintenance }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- if .Values.zones }}
        # No such class exists: a pod whose zonal claim is missing stays pending, and does not start in the wrong zone.
        storageClassName: claims-are-created-by-helm
        {{- else if .Values.storage.class }}
        storageClassName: {{ quote .Values.storage.class }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
