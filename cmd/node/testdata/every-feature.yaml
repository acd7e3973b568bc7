# Settings that turn every feature on. A role has the groups that releasedsettings_test.go gives it.
any:
  node.name: one
  cluster.name: shop
  http.addr: 127.0.0.1:0
  http.trusted-proxies: 10.0.0.0/8
  http.cors-origins: https://shop.example
  http.client-rate: 100
  http.tls-cert-file: cert.pem
  http.tls-key-file: key.pem
  grpc.addr: 127.0.0.1:0
  admin.addr: 127.0.0.1:0
  admin.token-file: secret
  admin.tokens-file: admins.yaml
  admin.rate: 100
  admin.scope: rescind.admin
  admin.client-ca-file: cert.pem
  admin.client-crl-file: former.crl
  admin.client-names: cn:operator
  oauth.clients-file: clients.yaml
  oauth.issuer: https://rescind.example
  oauth.resource: https://api.example
  oauth.key-file: oauth.jwks
  memory.limit: 1GiB
  checks.token-schemes: Bearer,Token
  checks.token-headers: X-Token
  checks.token-cookie: jwt
  checks.token-query: access_token
  checks.trusted-origins: https://shop.example,https://*.shop.example
  checks.certificate-header: Client-Cert
  shutdown.delay: 0s
  tracing.otlp-endpoint: http://127.0.0.1:4318
  log.format: json
  events.email: subject
  issuer.url: https://rescind.example
  issuer.keys-file: issuer.jwks
  issuer.encryption-key-file: encryption.jwks
  issuer.audience: api
  issuer.idle-timeout: 24h
  issuer.dpop-nonce: true
  issuer.single-session: client
  cluster.key-file: cluster.key
  cluster.transport-keys-file: cluster.key
  tokens.issuers issuer: https://idp.example
  tokens.issuers hs256-secret-file: secret
  tokens.issuers logout-audience: web
  tokens.issuers events-audience: https://rescind.example
  tokens.issuers events-suspend: true
  tokens.issuers decryption-keys-file: decryption.jwks
  tokens.issuers status-lists: https://127.0.0.1:4318/lists/
  tokens.issuers allow-no-exp: true
  tokens.issuers allow-no-iss: true
  tokens.issuers issuer-aliases: https://old.example
  tokens.issuers subject-claim: uid
  tokens.issuers subject-prefix-claim: tenant
  tokens.issuers session-claim: session_id
  tokens.issuers sender-constrained: check
  tokens.issuers dpop-nonce: true
  tokens.issuers refresh-window: 1h
  tokens.issuers allow-missing: sid
member:
  cluster.join-timeout: 100ms
  gossip.bind: 127.0.0.1:0
  nats.url: nats://127.0.0.1:4222
  one-time.strict: true
  one-time.dangerously-assume-sync: true
  one-time.on-double-use: end-session
  issuer.refresh-mode: strict
  issuer.single-session-mode: strict
  store.empty-until: "2020-01-01T00:00:00Z"
  tokens.change-until: "2020-01-01T00:00:00Z"
  tokens.issuers audience: api
  tokens.issuers auth-time: true
durable:
  data.dir: rescind-data
  issuer.rotate-every: 720h
  follow.listen: 127.0.0.1:0
  events.receivers-file: receivers.yaml
  tokens.issuers publish-status: shop
disk:
  cluster.bootstrap: true
  checks.on-stale: reject
named:
  cluster.members: one
jetstream:
  store.kind: jetstream
  store.max-bytes: 64MiB
  store.dangerously-assume-sync: true
memory:
  store.kind: memory
sql:
  store.kind: sql
  store.url-file: database.url
follower:
  cluster.follow: 127.0.0.1:7947
  tokens.issuers allow-any-audience: true
  tokens.issuers auth-time: false
