# The API of examples/replicas, as replicas that keep their logouts in memory and find each other by gossip.
# If you have PostgreSQL, MySQL or MariaDB, use database.yaml instead.
#
# Set the image, and create the Secret first:
#
#   kubectl create secret generic api --from-literal=jwt-secret="$(openssl rand -base64 32)" \
#     --from-literal=cluster-key="$(openssl rand -base64 32)" --from-literal=admin-token="$(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes/replicas.yaml
#
# The first start can take 45 s, until DNS lists the pods. The header of database.yaml says what to remove if your API
# does not import package auto.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  # Never scale to zero. In an autoscaler, set minReplicas: 3, so that a majority remains when one pod is cut off.
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: api}
  # An old pod stops only after a new one has copied the logouts and become ready. With the type Recreate, every
  # rollout would make all users log in again.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  minReadySeconds: 5
  template:
    metadata:
      labels: {app.kubernetes.io/name: api}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9000"
        # Gossip encrypts itself, and must bypass a mesh's sidecar, which accepts connections even for a stopped pod.
        traffic.sidecar.istio.io/excludeInboundPorts: "7946"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7946"
        config.linkerd.io/skip-inbound-ports: "7946"
        config.linkerd.io/skip-outbound-ports: "7946"
    spec:
      # This covers SHUTDOWN_DELAY, 10 s for running requests, and the handover of unconfirmed logouts.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # Otherwise a Service named rescind would add RESCIND_* variables that are not settings.
      enableServiceLinks: false
      # The loss of one machine must not stop all replicas, so a pod stays pending rather than crowd a machine. A
      # cluster with a single machine still runs all pods; add minDomains: 2 to demand a second one.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor # Machines that take no pods, such as the control plane, do not count.
          matchLabelKeys: [pod-template-hash] # The old pods of a rollout do not count.
          labelSelector:
            matchLabels: {app.kubernetes.io/name: api}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - name: admin
          secret:
            secretName: api
            items: [{key: admin-token, path: token}]
      containers:
        - name: api
          image: registry.example.com/api:0.1.0
          ports:
            - {name: http, containerPort: 8000}
            - {name: admin, containerPort: 9000}
            - {name: gossip-tcp, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          env:
            - {name: LISTEN_ADDR, value: "0.0.0.0:8000"}
            # The pod keeps serving while Kubernetes takes it out of the Service.
            - {name: SHUTDOWN_DELAY, value: 5s}
            - name: JWT_SECRET
              valueFrom:
                secretKeyRef: {name: api, key: jwt-secret}
            # Each application and environment has its own name and key. Never change the name of a running cluster.
            - {name: RESCIND_CLUSTER_NAME, value: api-production}
            - name: RESCIND_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: api, key: cluster-key}
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: RESCIND_GOSSIP_BIND, value: "$(POD_IP)"} # IPv4 or IPv6, on port 7946
            - {name: RESCIND_GOSSIP_JOIN, value: "dns+api-gossip:7946"} # the headless Service below
            # Metrics, the dashboard and the admin API. Keep this port out of the Service for clients.
            - {name: RESCIND_ADMIN_ADDR, value: ":9000"}
            - {name: RESCIND_ADMIN_TOKEN_FILE, value: /run/admin/token}
          volumeMounts:
            - {name: admin, mountPath: /run/admin, readOnly: true}
          # Do not use /ready for a liveness probe. Restarting all replicas at once makes all users log in again.
          # The port is closed while auto.Open waits for the list, which can take over a minute. If you add a liveness
          # probe, also add a startupProbe that allows for that, such as periodSeconds: 2 and failureThreshold: 150.
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
---
# Clients use this Service, which includes only ready pods.
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: {app.kubernetes.io/name: api}
  ports:
    - {name: http, port: 80, targetPort: http}
---
# The replicas find each other through this headless Service. It includes unready pods, so that a new replica also
# finds one that holds logouts but fails its probe.
apiVersion: v1
kind: Service
metadata:
  name: api-gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: api}
  ports:
    - {name: gossip-tcp, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
---
# Draining machines evicts one replica at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: api
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: api}
