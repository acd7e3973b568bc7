node:
  name: one # --node.name
cluster:
  name: shop # --cluster.name
  key-file: cluster.key # --cluster.key-file
  transport-keys-file: cluster.key # --cluster.transport-keys-file
  join-timeout: 100ms # --cluster.join-timeout
  forget-after: 1h # default
http:
  addr: 127.0.0.1:0 # --http.addr
  trusted-proxies: [10.0.0.0/8] # --http.trusted-proxies
  client-rate: 100 # --http.client-rate
  tls-cert-file: cert.pem # --http.tls-cert-file
  tls-key-file: key.pem # --http.tls-key-file
admin:
  token-file: secret # --admin.token-file
  tokens-file: admins.yaml # --admin.tokens-file
  rate: 100 # --admin.rate
  addr: 127.0.0.1:0 # --admin.addr
  scope: rescind.admin # --admin.scope
  client-ca-file: cert.pem # --admin.client-ca-file
  client-crl-file: former.crl # --admin.client-crl-file
  client-names: ['cn:operator'] # --admin.client-names
grpc:
  addr: 127.0.0.1:0 # --grpc.addr
oauth:
  clients-file: clients.yaml # --oauth.clients-file
  issuer: https://rescind.example # --oauth.issuer
  key-file: oauth.jwks # --oauth.key-file
  status-list-size: 131072 # default
  status-list-ttl: 1m # default
gossip:
  bind: 127.0.0.1:0 # --gossip.bind
  advertise: "" # default
  join: [] # default
  regional: false # default
nats:
  url: nats://127.0.0.1:4222 # --nats.url
  embedded: false # default
  creds-file: "" # default
data:
  dir: ./rescind-data # default
tokens:
  leeway: 5s # default
  max-lifetime: 720h # default
  # --tokens.issuers
  issuers:
    - issuer: https://idp.example
      audience: [api]
      logout-audience: [web]
      events-audience: ['https://rescind.example']
      algorithms: [HS256]
      hs256-secret-file: secret
      decryption-keys-file: decryption.jwks
      status-lists: ['https://127.0.0.1:4318/lists/']
      publish-status: [shop]
      auth-time: true
      allow-no-exp: true
memory:
  limit: 1GiB # --memory.limit
revocations:
  max: 10000000 # default
  ack: local # default
  isolated: accept # default
checks:
  on-stale: reject # --checks.on-stale
  max-staleness: 10s # default
  version-wait: 1s # default
shutdown:
  delay: 0s # --shutdown.delay
tracing:
  otlp-endpoint: http://127.0.0.1:4318 # --tracing.otlp-endpoint
log:
  level: info # default
  format: json # --log.format
events:
  email: subject # --events.email
  receivers-file: receivers.yaml # --events.receivers-file
  queue-bytes: 67108864 # default
  poll-wait: 1m # default
  poll-max: 100 # default
one-time:
  strict: true # --one-time.strict
  buckets: 4 # default
  replicas: 1 # default
  dangerously-assume-sync: true # --one-time.dangerously-assume-sync
  on-double-use: end-session # --one-time.on-double-use
store:
  kind: jetstream # --store.kind
  stream: "" # default
  replicas: 1 # default
  max-bytes: 64MiB # --store.max-bytes
  dangerously-assume-sync: true # --store.dangerously-assume-sync
