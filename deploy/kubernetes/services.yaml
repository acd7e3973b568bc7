# The shop of examples/services. The login service has the database and the private key. The services orders and chat
# follow its revocation list, and have neither.
#
# Build the image with examples/services/Dockerfile, and set it below. Then:
#
#   openssl genpkey -algorithm ed25519 -out private-key && openssl pkey -in private-key -pubout -out public-key
#   kubectl create secret generic services --from-file=private-key --from-file=public-key \
#     --from-literal=database-url="$DATABASE_URL" --from-literal=password="$PASSWORD"
#   kubectl apply -f deploy/kubernetes/services.yaml
#   kubectl rollout status deployment/login
#   kubectl create secret generic services-follower \
#     --from-literal=key="$(rescind keys follower --database "$DATABASE_URL")"
#
# The first start of the login service stores the key from which the followers' key is derived. Their pods wait until
# the second Secret exists.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: login
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: login}
  # A new pod stays unready while the database is down, so the old pods must keep running.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app.kubernetes.io/name: login}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: login
          image: registry.example.com/services:0.1.0
          command: [/login]
          ports:
            - {name: http, containerPort: 8000}
            - {name: follow, containerPort: 7947}
            - {name: gossip-tcp, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          env:
            - {name: LISTEN_ADDR, value: ":8000"}
            - {name: SHUTDOWN_DELAY, value: 5s}
            - name: PUBLIC_KEY
              valueFrom:
                secretKeyRef: {name: services, key: public-key}
            - name: PRIVATE_KEY
              valueFrom:
                secretKeyRef: {name: services, key: private-key}
            - name: PASSWORD
              valueFrom:
                secretKeyRef: {name: services, key: password}
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: services, key: database-url}
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: RESCIND_GOSSIP_BIND, value: "$(POD_IP)"}
            - {name: RESCIND_FOLLOW_LISTEN, value: ":7947"}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: 50m, memory: 128Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
---
# This Service must not be headless. DNS caches the addresses of a headless Service, so after a rollout the followers
# would dial pods that are gone, and miss logouts meanwhile.
apiVersion: v1
kind: Service
metadata:
  name: login
spec:
  selector: {app.kubernetes.io/name: login}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: follow, port: 7947, targetPort: follow}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: login
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: login}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: orders}
  # A new pod stays unready while the login service is down, so the old pods must keep running.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app.kubernetes.io/name: orders}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: orders
          image: registry.example.com/services:0.1.0
          command: [/orders]
          ports:
            - {name: http, containerPort: 8000}
          env:
            - {name: LISTEN_ADDR, value: ":8000"}
            - {name: SHUTDOWN_DELAY, value: 5s}
            - name: PUBLIC_KEY
              valueFrom:
                secretKeyRef: {name: services, key: public-key}
            - {name: RESCIND_CLUSTER_FOLLOW, value: "login:7947"}
            - name: RESCIND_FOLLOW_KEY
              valueFrom:
                secretKeyRef: {name: services-follower, key: key}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: {app.kubernetes.io/name: orders}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orders
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: orders}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: chat
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: chat}
  # A new pod stays unready while the login service is down, so the old pods must keep running.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app.kubernetes.io/name: chat}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: chat
          image: registry.example.com/services:0.1.0
          command: [/chat]
          ports:
            - {name: http, containerPort: 8000}
          env:
            - {name: LISTEN_ADDR, value: ":8000"}
            - {name: SHUTDOWN_DELAY, value: 5s}
            - name: PUBLIC_KEY
              valueFrom:
                secretKeyRef: {name: services, key: public-key}
            - {name: RESCIND_CLUSTER_FOLLOW, value: "login:7947"}
            - name: RESCIND_FOLLOW_KEY
              valueFrom:
                secretKeyRef: {name: services-follower, key: key}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
---
apiVersion: v1
kind: Service
metadata:
  name: chat
spec:
  selector: {app.kubernetes.io/name: chat}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chat
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: chat}
