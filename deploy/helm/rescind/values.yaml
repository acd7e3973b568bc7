# You must set secret.name, and either issuers or issuer.url. See docs/server/kubernetes.md.

image:
  repository: rescind
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The kind "sql" creates a Deployment without volumes, and stores revocations in your PostgreSQL, MySQL or MariaDB
# database. Put its URL into the Secret below, as database.url. Use this kind if you have such a database.
# The kind "disk" creates a StatefulSet with one volume for each pod.
# The kind "jetstream" creates a Deployment without volumes, and stores revocations in one stream on the servers in
# nats.url. Those servers must run JetStream with sync_interval: always.
store:
  kind: disk
  size: 1Gi # size of each volume; see docs/reference/scale.md
  storageClass: ""
  replicas: 3 # replicas of the JetStream stream
  assumeSync: false # confirms that every NATS server sets sync_interval: always, which Rescind cannot check

# The number of members. Run at least three: with disks, a member that reaches no majority answers 503, and so does a
# follower that reaches no member. To change the number with disks, see docs/server/kubernetes.md.
replicas: 3

# Lists the pods in cluster.members, if store.kind is disk and replicas is 1, or 3 to 9. A majority of the pods then
# acknowledges each revocation, and the cluster tolerates the loss of any minority. To turn this on or off for a running
# release, upgrade it and then restart all its pods together:
#
#   kubectl delete pod -l app.kubernetes.io/instance=RELEASE
#
# Pods with disks and without that list form an open cluster, which needs settings.checks.on-stale: serve or reject. See
# docs/server/disks.md#review-the-defaults.
members: true

# The Secret that holds admin.token, cluster.key or database.url, and any other file that your settings name. The chart
# mounts it at /etc/rescind/secrets. To create it:
#
#   rescind keys generate --dir keys
#   kubectl create secret generic rescind-keys --from-file=cluster.key=keys/cluster.key --from-file=admin.token=keys/admin.token
#
# With store.kind sql, the database stores the cluster key, so replace cluster.key with
# --from-literal=database.url="$DATABASE_URL". To give a key instead, put both into the Secret, and set
# settings.cluster.key-file to /etc/rescind/secrets/cluster.key.
secret:
  name: ""

# The issuers whose tokens are accepted, in the format of tokens.issuers.
issuers: []
#  - issuer: https://login.example.com
#    audience: [https://api.example.com]
#    algorithms: [RS256]
#    jwks-url: https://login.example.com/.well-known/jwks.json

# Set issuer.url to have the nodes issue sessions themselves (docs/server/issue-tokens.md). Clients must reach the
# nodes at that URL, and followers fetch the public keys from it. Add the signing keys to the Secret with
# --from-file=issuer.jwks=keys/issuer.jwks. To rotate them, run "rescind keys rotate" and update the Secret. The new key
# starts signing after 15 minutes, which gives Kubernetes time to deliver it to every pod.
issuer: {} # takes any issuer.* setting, such as {url: https://auth.example.com, single-session: subject}

nats:
  url: "" # such as nats://nats.nats.svc:4222
  credsFile: "" # a file in the Secret, such as /etc/rescind/secrets/nats.creds
  # For TLS or another login method, use settings.nats, such as {nkey-file: /etc/rescind/secrets/nats.nk}

gossip:
  enabled: true # required unless nats.url is set or store.kind is sql; with the database alone, a logout takes 400 ms
  port: 7946

# Any other node setting, in the format of node.yaml (docs/reference/configuration.md). If you set http.tls-cert-file
# and http.tls-key-file, the probes use HTTPS.
settings: {}
#  checks: {max-staleness: 5s}

# Makes the readiness probe use /readyz/fresh, so that a member leaves the Services while it is out of touch, and
# answers checks with 503. If that applies to all members, for example because the majority is lost, the Services have
# no endpoints.
readyOnlyIfFresh: false

# Followers add capacity for checks. They need neither a volume nor the cluster key. If you enable them, point your
# proxies at the Service RELEASE-rescind-follower. To create their Secret, use the same keys as for the members:
#
#   kubectl create secret generic rescind-follower --from-file=follower.key=keys/follower.key --from-file=admin.token=keys/admin.token
#
# If the database stores the cluster key, docs/server/kubernetes.md shows how to get follower.key.
followers:
  enabled: false
  secret: ""
  replicas: 2 # the minimum, if autoscaling is enabled
  port: 7947 # the port on which members serve followers
  # If you deploy with "helm template", turning this on resets the number of followers. To keep it, first remove
  # replicas with "kubectl apply edit-last-applied deployment/RELEASE-rescind-follower".
  autoscaling: {enabled: false, maxReplicas: 50, cpuPercent: 70}
  podDisruptionBudget: {maxUnavailable: 1} # a number or a percentage; podDisruptionBudget.enabled covers this one too
  clients: [] # NetworkPolicy peers that may also follow the members, at the Service RELEASE-rescind-parents
  # Followers inherit these from settings: checks, log, metrics, shutdown, tracing, tokens (except max-lifetime),
  # cluster.name, http.trusted-proxies, http.cors-origins, http.client-rate, oauth.resource and events.email.
  # Override them, or add others, here. Put the files that issuers name into the followers' Secret too.
  settings: {}
  readyOnlyIfFresh: false # the same as the top-level value, for followers
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}

service:
  type: ClusterIP
  port: 8080

# Serves Envoy's gRPC ext_authz API on the same Services.
grpc: {enabled: false, port: 9001}

# The admin endpoints, the dashboard and /metrics have their own listener, behind the Service RELEASE-rescind-admin.
admin:
  enabled: true # if false, whoever may send a check also reaches them, and reads the metrics without a token
  port: 8081
  clients: [] # NetworkPolicy peers that may reach it, including Prometheus; if empty, the pods of this namespace

# Restricts who can reach the nodes. Only the pods of this release can reach the gossip port.
networkPolicy:
  enabled: true
  # The peers that may send checks and logouts. If the list is empty, anyone may.
  clients: []
  #  - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: api}}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Memory grows with the number of live revocations; see docs/reference/scale.md.
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}

# Sets GOMEMLIMIT to this percentage of the memory limit.
goMemLimitPercent: 80

serviceAccount:
  create: true
  name: ""

openshift: false # if true, the platform assigns the user and group IDs

# These apply to both members and followers. Use them, for example, to mount a TLS certificate.
# If the database's URL is in another Secret, mount the Secret here, and set settings.store.url-file to the file.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# These apply to both as well, except that followers ignore affinity.podAntiAffinity.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpread: true # spreads the pods over nodes and zones where possible
priorityClassName: ""

serviceMonitor:
  enabled: false # needs the Prometheus operator
  interval: 15s
  labels: {} # the labels that your Prometheus uses to select the ServiceMonitor
  tlsConfig: {}

# Installs the alerts in rules.yml. They cover every cluster that a Prometheus scrapes, so enable them in one release.
prometheusRule:
  enabled: false
  labels: {}
  runbookBase: "" # the URL of your copy of the repository, with a trailing slash; links add docs/runbooks.md
