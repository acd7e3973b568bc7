node:
  name: one # --node.name
cluster:
  name: shop # --cluster.name
  key-file: cluster.key # --cluster.key-file
  transport-keys-file: cluster.key # --cluster.transport-keys-file
  members: [] # default
  join-timeout: 100ms # --cluster.join-timeout
  bootstrap: true # --cluster.bootstrap
  alone: false # default
  max-members: 64 # default
  forget-after: 1h # default
  follow: [] # default
http:
  addr: 127.0.0.1:0 # --http.addr
  trusted-proxies: [10.0.0.0/8] # --http.trusted-proxies
  cors-origins: ['https://shop.example'] # --http.cors-origins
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
  resource: https://api.example # --oauth.resource
  key-file: oauth.jwks # --oauth.key-file
  status-list-size: 131072 # default
  status-list-ttl: 1m # default
gossip:
  bind: 127.0.0.1:0 # --gossip.bind
  advertise: "" # default
  join: [] # default
  regional: false # default
  off: false # default
nats:
  url: nats://127.0.0.1:4222 # --nats.url
  embedded: false # default
  creds-file: "" # default
  nkey-file: "" # default
  token-file: "" # default
  user: "" # default
  password-file: "" # default
  tls-ca-file: "" # default
  tls-cert-file: "" # default
  tls-key-file: "" # default
data:
  dir: rescind-data # --data.dir
tokens:
  leeway: 5s # default
  change-until: 2020-01-01T00:00:00Z # --tokens.change-until
  max-lifetime: 720h # default
  signature-cache: 1200000 # default
  # --tokens.issuers
  issuers:
    - issuer: https://idp.example
      allow-no-iss: true
      issuer-aliases: ['https://old.example']
      audience: [api]
      logout-audience: [web]
      events-audience: ['https://rescind.example']
      events-suspend: true
      algorithms: [HS256]
      hs256-secret-file: secret
      session-claim: session_id
      subject-claim: uid
      subject-prefix-claim: tenant
      allow-missing: [sid]
      decryption-keys-file: decryption.jwks
      status-lists: ['https://127.0.0.1:4318/lists/']
      publish-status: [shop]
      auth-time: true
      sender-constrained: check
      dpop-nonce: true
      allow-no-exp: true
      refresh-window: 1h
memory:
  limit: 1GiB # --memory.limit
revocations:
  max: 16777216 # default
  issuer-share: 50 # default
  ack: majority # default
  isolated: accept # default
checks:
  on-stale: reject # --checks.on-stale
  max-staleness: 10s # default
  version-wait: 1s # default
  token-schemes: [Bearer, Token] # --checks.token-schemes
  token-headers: [X-Token] # --checks.token-headers
  token-cookie: jwt # --checks.token-cookie
  trusted-origins: ['https://shop.example', 'https://*.shop.example'] # --checks.trusted-origins
  token-query: access_token # --checks.token-query
  certificate-header: Client-Cert # --checks.certificate-header
shutdown:
  delay: 0s # --shutdown.delay
tracing:
  otlp-endpoint: http://127.0.0.1:4318 # --tracing.otlp-endpoint
log:
  level: info # default
  format: json # --log.format
follow:
  listen: 127.0.0.1:0 # --follow.listen
  key: "" # default
  key-file: "" # default
  max: 1000 # default
  snapshots: 0 # default
  max-age: 15m # default
  writes: logouts # default
  writes-per-second: 0 # default
issuer:
  url: https://rescind.example # --issuer.url
  keys-file: issuer.jwks # --issuer.keys-file
  encryption-key-file: encryption.jwks # --issuer.encryption-key-file
  rotate-every: 720h # --issuer.rotate-every
  algorithm: "" # default
  audience: [api] # --issuer.audience
  access-lifetime: 15m # default
  idle-timeout: 24h # --issuer.idle-timeout
  session-lifetime: 0s # default
  refresh-grace: 10s # default
  retry-until-used: true # default
  dpop-nonce: true # --issuer.dpop-nonce
  refresh-mode: strict # --issuer.refresh-mode
  single-session: client # --issuer.single-session
  single-session-mode: strict # --issuer.single-session-mode
  claims-max-bytes: 4KiB # default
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
  kind: disk # default
  url: "" # default
  url-file: "" # default
  empty-until: 2020-01-01T00:00:00Z # --store.empty-until
  stream: "" # default
  domain: "" # default
  replicas: 1 # default
  max-bytes: 1GiB # default
  dangerously-assume-sync: false # default
