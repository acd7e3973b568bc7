# Envoy Gateway asks Rescind by gRPC before it forwards a request. This recipe is written for
# Envoy Gateway 1.9, and has not run in it; see docs/server/proxies.md.
#
# It expects the Gateway "gateway" and the Helm release "rescind", with grpc.enabled=true, in the
# namespace "default". A policy applies only to a Gateway in its own namespace.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: api, namespace: default}
spec:
  parentRefs: [{name: gateway}]
  hostnames: [api.example]
  rules:
    - backendRefs: [{name: api, port: 80}]
---
# This policy checks every route of the Gateway. A route's own SecurityPolicy replaces it entirely,
# so that route is unchecked unless its policy repeats extAuth.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: api, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: gateway}]
  # The gateway answers all preflights itself, before the check.
  cors:
    allowOrigins: ["https://app.example"]
    allowMethods: [GET, POST, PUT, PATCH, DELETE]
    allowHeaders: ["*"] # Envoy repeats the headers that the page asks for.
    exposeHeaders: [WWW-Authenticate, DPoP-Nonce, Retry-After]
    allowCredentials: true
  extAuth:
    # The requirements for a token. Separate several values with spaces.
    contextExtensions: [{name: require_aud, type: Value, value: api}]
    failOpen: false
    statusOnError: 503
    timeout: 2500ms # longer than checks.version-wait
    grpc:
      backendRefs: [{name: rescind, port: 9001}]
      backendSettings:
        # The gateway retries if a node fails. The health check removes a node that is not ready.
        retry: {numRetries: 1, retryOn: {triggers: [unavailable, connect-failure, refused-stream, reset]}}
        healthCheck:
          active: {type: GRPC, grpc: {}, interval: 1s, timeout: 1s, unhealthyThreshold: 1, healthyThreshold: 1}
---
# Removes identity headers that the client sent, including lookalikes such as X_Auth_Subject,
# which CGI treats as the same header. This also covers routes that are not checked.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: ClientTrafficPolicy
metadata: {name: no-forged-identity, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: gateway}]
  headers:
    withUnderscoresAction: DropHeader
    earlyRequestHeaders:
      removeOnMatch: [{type: RegularExpression, value: "x[^a-z0-9]auth[^a-z0-9].*"}]
---
# Users log out with their own token, which Rescind verifies.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: logout, namespace: default}
spec:
  parentRefs: [{name: gateway}]
  hostnames: [api.example]
  rules:
    - matches:
        - {method: DELETE, path: {type: Exact, value: /v1/session}}
        - {method: DELETE, path: {type: Exact, value: /v1/sessions}}
      backendRefs: [{name: rescind, port: 8080}]
      timeouts: {request: 2500ms}
---
# The logout route is the only exception: its policy has no extAuth.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: logout, namespace: default}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: logout}]
  cors:
    allowOrigins: ["https://app.example"]
    allowMethods: [DELETE]
    allowHeaders: ["*"]
    exposeHeaders: [WWW-Authenticate, Retry-After]
    allowCredentials: true
