# Three settings have no default that would do: where the secrets are, whose
# tokens are checked, and where NATS is, if there is one.

image:
  repository: rescind
  tag: "" # that of the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# disk: a StatefulSet, each pod with a volume of its own.
# jetstream: a Deployment of pods without a disk; revocations are in one stream
# on the servers in nats.url, which must have JetStream with sync_interval: always.
store:
  kind: disk
  size: 1Gi # of each volume: 10 million revocations take about 0.6 GiB
  storageClass: ""
  replicas: 3 # of the stream
  assumeSync: false # true: every server has sync_interval: always

replicas: 3

# With 3 to 9 replicas and store.kind disk the pods are named members
# (cluster.members): a majority of them acknowledges a revocation and bounds how far
# behind a pod may be, whichever is gone. Change replicas by one at a time. A release
# that was installed without the list gets it by restarting its pods together:
# kubectl delete pod -l app.kubernetes.io/instance=RELEASE
members: true

# A Secret with cluster.key (32 random bytes, base64) and admin.token, and what
# else settings name, at /etc/rescind/secrets:
#
#   rescind keys generate --dir keys
#   kubectl create secret generic rescind-keys --from-file=cluster.key=keys/cluster.key --from-file=admin.token=keys/admin.token
secret:
  name: ""

# Issuers, as in the file that tokens.issuers names.
issuers: []
#  - issuer: https://login.example.com
#    algorithms: [RS256]
#    jwks-url: https://login.example.com/.well-known/jwks.json

# With a url the nodes issue sessions themselves, for backends in any language
# (issuer.url; docs/howto/issue-sessions.md). Clients must reach the nodes by it, and the Secret holds the
# signing keys as well: --from-file=issuer.jwks=keys/issuer.jwks. To rotate them, run
# "rescind keys rotate" on the file and replace the Secret: nodes publish a new key for
# 15 minutes before it signs, longer than Kubernetes takes to bring it to all pods.
# Followers accept the tokens, too, and fetch the keys by the url.
issuer: {} # any setting of the section, such as {url: https://auth.example.com, single-session: subject}

nats:
  url: "" # nats://nats.nats.svc:4222
  credsFile: "" # in the Secret: /etc/rescind/secrets/nats.creds
  # Other ways to log in, and TLS: settings.nats, such as {nkey-file: /etc/rescind/secrets/nats.nk}

gossip:
  enabled: true # at least one of gossip and nats.url
  port: 7946

# Any other setting, as in node.yaml: "rescind config print" shows them all. With
# http.tls-cert-file and http.tls-key-file probes speak TLS, too.
settings: {}
#  checks: {on-stale: reject, max-staleness: 5s}
# With reject and without members, a pod that is gone without a goodbye, as with its
# machine, makes the others answer 503 until cluster.forget-after (1h) has passed.

# true: the readiness probe asks /readyz/fresh, so a member that is more than
# checks.max-staleness behind leaves the Services. Use it with checks.on-stale: reject.
# While all members are stale, as without a majority, the Services have no endpoints.
readyOnlyIfFresh: false

# Pods that only check follow the members, as many as it takes: no volume, and not the
# cluster's key. Point proxies at the Service RELEASE-rescind-follower then. Their Secret:
#
#   rescind keys generate --dir keys
#   kubectl create secret generic rescind-follower --from-file=follower.key=keys/follower.key --from-file=admin.token=keys/admin.token
followers:
  enabled: false
  secret: ""
  replicas: 2 # the fewest, with autoscaling
  port: 7947 # of the members' feed
  autoscaling: {enabled: false, maxReplicas: 50, cpuPercent: 70}
  clients: [] # other peers that follow the members, such as pods that embed follow/follower
  settings: {} # as above, of followers
  readyOnlyIfFresh: false # likewise
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}

service:
  type: ClusterIP
  port: 8080

# Envoy's ext_authz by gRPC, at the same Services.
grpc: {enabled: false, port: 9001}

# A listener of their own for the admin endpoints, the dashboard and /metrics, at the Service
# RELEASE-rescind-admin.
admin:
  enabled: false
  port: 8081
  clients: [] # peers that may reach it, Prometheus among them; empty: the pods of this namespace

# Who may reach the nodes. Gossip is for the pods of this release only.
networkPolicy:
  enabled: true
  # Peers that may ask for checks; empty: all.
  clients: []
  #  - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: api}}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# About 28 bytes for each live revocation, and room for the garbage collector.
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}

# GOMEMLIMIT, as a share of the memory limit.
goMemLimitPercent: 80

serviceAccount:
  create: true
  name: ""

openshift: false # true leaves the user and the groups to the platform

# For members and followers alike, such as a certificate that settings name.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpread: true # over nodes and zones, as far as possible
priorityClassName: ""

serviceMonitor:
  enabled: false # needs the Prometheus operator
  interval: 15s
  labels: {} # by which your Prometheus selects it
  tlsConfig: {}

# The alerts of rules.yml. They cover every cluster that a Prometheus scrapes, so one release is enough.
prometheusRule:
  enabled: false
  labels: {}
  runbookBase: "" # where your copy of the repository is shown, with a slash at the end
