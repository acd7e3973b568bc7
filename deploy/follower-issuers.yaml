# Whose tokens the followers of docker-compose.cluster.yml accept: those of "rescind keys token",
# and the sessions that the members issue as issuer.url. They have the public keys alone.
# The members have no issuer.audience, so each login may choose its aud.
- {issuer: "https://demo.rescind.invalid", jwks-file: /keys/jwks.json}
- {issuer: "http://127.0.0.1:8081", allow-any-audience: true, auth-time: true, types: [at+jwt], jwks-file: /keys/jwks.json}
