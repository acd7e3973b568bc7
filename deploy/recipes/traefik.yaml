# Traefik (3.7.12 or later) asks Rescind before it forwards a request (ForwardAuth). This is the
# dynamic configuration, and it needs traefik-static.yaml. Change the addresses. Only checked
# requests reach the backend. A router that you add needs the middlewares of the router "api".
http:
  middlewares:
    rescind:
      forwardAuth:
        # The query states the requirements for a token; see nginx.conf. The address is the entry
        # point "checks" of this process, which balances over the nodes.
        address: http://127.0.0.1:8001/v1/check?require_aud=api
        # Traefik removes every such header that the client sent, and adds those of Rescind.
        authResponseHeadersRegex: ^X-Auth-
        trustForwardHeader: false
        maxResponseBodySize: 65536
    # If you add an unchecked router, give it this middleware. Otherwise Traefik forwards the identity
    # headers that the client sent. Add each further header in forward-claims.
    without-identity:
      headers:
        customRequestHeaders:
          X-Auth-Issuer: ""
          X-Auth-Subject: ""
          X-Auth-Session: ""
          X-Auth-Token-Id: ""
          X-Auth-Scope: ""
          X-Auth-Roles: ""
    # This admits every origin, so only the router "preflight", which lists yours, may use it.
    answer-preflight:
      headers:
        accessControlAllowOriginListRegex: ["."]
        accessControlAllowCredentials: true
        accessControlAllowMethods: [GET, POST, PUT, PATCH, DELETE]
        accessControlAllowHeaders: ["*"] # Traefik repeats the headers that the page asks for.
        accessControlMaxAge: 600
    # WebSocket is the only upgrade allowed. With h2c, a client would get a connection to the
    # backend on which no request is checked. Both middlewares also replace Connection, because
    # Traefik removes every header that it names, even an identity header.
    no-upgrade:
      headers:
        customRequestHeaders: {Connection: "", Upgrade: ""}
    upgrade:
      headers:
        customRequestHeaders: {Connection: Upgrade, Upgrade: websocket}
    # Traefik retries if a node fails or cannot decide. A retry may reach the same node, so the
    # retries outlast a health check. None starts after 1.5 s.
    next-node:
      retry: {attempts: 5, initialInterval: 100ms, timeout: 1500ms, status: ["500-504"]}
    # If no node answers, the client gets 503 with Retry-After. Traefik reports a truncated answer
    # as 500.
    unavailable:
      errors: {status: ["500-502", "504"], statusRewrites: {"500-504": 503}, service: this, query: /unavailable}
    retry-after:
      headers:
        customResponseHeaders: {Retry-After: "1", Cache-Control: no-store}
  routers:
    api:
      entryPoints: [web]
      rule: PathPrefix(`/`)
      priority: 1
      middlewares: [no-upgrade, rescind]
      service: api
    websocket:
      entryPoints: [web]
      rule: HeaderRegexp(`Upgrade`, `(?i)^websocket$`)
      priority: 2
      middlewares: [upgrade, rescind]
      service: api
    # A CORS preflight has no token, so Traefik answers it for the origins that are listed here.
    # Join several with ||. Traefik checks all other OPTIONS requests.
    preflight:
      entryPoints: [web]
      rule: Method(`OPTIONS`) && (Header(`Origin`, `https://app.example`)) && HeaderRegexp(`Access-Control-Request-Method`, `.`)
      priority: 3
      middlewares: [answer-preflight]
      service: noop@internal
    # Exception: users log out with their own token, which Rescind verifies. OPTIONS is for the
    # preflight of a logout. Keep the sanitizePath option on, so that Rescind receives the path that
    # matched.
    logout:
      entryPoints: [web]
      rule: (Method(`DELETE`) || Method(`OPTIONS`)) && (Path(`/v1/session`) || Path(`/v1/sessions`))
      priority: 4
      middlewares: [no-upgrade, unavailable, next-node]
      service: rescind
    checks:
      entryPoints: [checks]
      rule: Path(`/v1/check`)
      middlewares: [unavailable, next-node]
      service: rescind
    unavailable:
      entryPoints: [checks]
      rule: Path(`/unavailable`)
      middlewares: [retry-after]
      service: noop@internal
  services:
    api:
      loadBalancer:
        servers: [{url: "http://127.0.0.1:9000"}]
    # If every node fails its health check, the proxy still tries them all. In a rolling restart, a
    # node may be back before its health check notices.
    rescind:
      failover: {service: healthy, fallback: all}
    healthy:
      loadBalancer:
        servers: [{url: "http://127.0.0.1:8080"}, {url: "http://127.0.0.1:8081"}] # at least two nodes
        healthCheck: {path: /readyz, interval: 200ms, timeout: 1s}
        serversTransport: rescind
    all:
      loadBalancer:
        servers: [{url: "http://127.0.0.1:8080"}, {url: "http://127.0.0.1:8081"}]
        serversTransport: rescind
    this:
      loadBalancer:
        servers: [{url: "http://127.0.0.1:8001"}]
  serversTransports:
    rescind:
      forwardingTimeouts: {dialTimeout: 1s, responseHeaderTimeout: 1200ms} # longer than checks.version-wait
