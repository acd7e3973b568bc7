# The API of examples/replicas, as replicas that keep their logouts in PostgreSQL, MySQL or MariaDB. They find each
# other in that database, and need no cluster key. Without a database, use replicas.yaml. To move pods of that file to a
# database, follow docs/library/in-memory.md: pods of this file would not find them, and would log everybody out.
#
# The example imports package auto. If your API imports gossipguard, remove the RESCIND_ADMIN_* variables, the volume,
# the port 9000 and Prometheus's annotations. For sqlguard, also remove the port 7946, the other annotations and
# RESCIND_GOSSIP_BIND.
#
# Set the image, and create the Secret first:
#
#   kubectl create secret generic api --from-literal=jwt-secret="$(openssl rand -base64 32)" \
#     --from-literal=database-url="$DATABASE_URL" --from-literal=admin-token="$(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes/database.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  # Any number works, zero included, if the database has two connections for each.
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: api}
  # While the database is down, a new pod stays unready. The old pods must then keep running, because they hold the
  # list in memory.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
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
      # This covers SHUTDOWN_DELAY, 10 s for running requests, and the guard's last writes to the database.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # Otherwise a Service named rescind would add RESCIND_* variables that are not settings.
      enableServiceLinks: false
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
            # The example opens this database, and passes it as guard.Config.DB. If other applications keep their
            # logouts there too, give each its own RESCIND_CLUSTER_NAME.
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: api, key: database-url}
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: RESCIND_GOSSIP_BIND, value: "$(POD_IP)"} # IPv4 or IPv6, on port 7946
            # Metrics, the dashboard and the admin API. Keep this port out of the Service for clients.
            - {name: RESCIND_ADMIN_ADDR, value: ":9000"}
            - {name: RESCIND_ADMIN_TOKEN_FILE, value: /run/admin/token}
          volumeMounts:
            - {name: admin, mountPath: /run/admin, readOnly: true}
          # Do not let a liveness probe ask /ready or the database. A pod that restarts during an outage of the database
          # forgets the logouts that it could not store yet, and stays unready. The port is closed while auto.Open waits
          # for the database, so a liveness probe also needs a startupProbe.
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
# Draining machines evicts one replica at a time, and stops while the database is down and the new pod stays unready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: api
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: api}
