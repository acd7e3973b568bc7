# Istio's ingress gateway asks Rescind by gRPC before it forwards a request. This recipe is
# written for Istio 1.32, and has not run in Istio; see docs/server/proxies.md.
#
# It expects the Helm release "rescind" in the namespace "default", with grpc.enabled=true.
# First add the provider to meshConfig:
#
#   extensionProviders:
#     - name: rescind
#       envoyExtAuthzGrpc:
#         service: rescind.default.svc.cluster.local
#         port: 9001
#         timeout: 2.5s # longer than checks.version-wait
#         failOpen: false
#         statusOnError: "503"
#
# This provider cannot send a route's requirements, so set the audience in tokens.issuers.
# Istio checks before it runs its CORS filter, so a page of another origin cannot read a refusal.
#
# The Gateway, the AuthorizationPolicy and the EnvoyFilter must have the same selector, and be in
# the gateway's namespace or in Istio's root namespace. Istio silently ignores a policy that
# selects no pod. If all three share a selector, a wrong label leaves the API unreachable instead
# of open.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: api, namespace: istio-system}
spec:
  selector: {istio: ingressgateway}
  servers:
    - port: {name: https, number: 443, protocol: HTTPS}
      hosts: [default/api.example]
      tls: {mode: SIMPLE, credentialName: api-certificate}
---
# Istio checks a request that matches any rule. These rules match all traffic of the gateway, on
# every host and TCP port, with two exceptions on api.example: logouts, and the preflights that
# corsPolicy answers.
#
# To exempt a public host, add it to notHosts in every rule. Never limit a rule with "hosts": a
# policy compares the port in the Host header and a route ignores it, so a client could add a port
# to skip the check.
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: api, namespace: istio-system}
spec:
  selector: {matchLabels: {istio: ingressgateway}}
  action: CUSTOM
  provider: {name: rescind}
  rules:
    # The exceptions are safe only on hosts that the VirtualService below serves, so use no wildcard.
    - to: [{operation: {notHosts: [api.example, "api.example:443"]}}]
    - to: [{operation: {notMethods: [DELETE, OPTIONS]}}]
    - to: [{operation: {methods: [DELETE], notPaths: [/v1/session, /v1/sessions]}}]
    # The CORS filter does not answer an OPTIONS request that comes from another origin or lacks
    # Access-Control-Request-Method, so these two rules check such requests.
    - to: [{operation: {methods: [OPTIONS]}}]
      when: [{key: "request.headers[origin]", notValues: ["https://app.example"]}]
    - to: [{operation: {methods: [OPTIONS]}}]
      when: [{key: "request.headers[access-control-request-method]", notValues: [GET, POST, PUT, PATCH, DELETE]}]
---
# Removes identity headers that the client sent, including lookalikes such as X_Auth_Subject,
# which CGI treats as the same header. The filter runs on every route, before the check.
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: no-forged-identity, namespace: istio-system}
spec:
  workloadSelector: {labels: {istio: ingressgateway}}
  configPatches:
    - applyTo: HTTP_FILTER
      match: {context: GATEWAY, listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}}
      patch:
        operation: INSERT_FIRST
        value:
          name: envoy.filters.http.header_mutation
          typed_config:
            "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
            mutations:
              request_mutations:
                - remove_on_match: {key_matcher: {safe_regex: {regex: "x[^a-z0-9]auth[^a-z0-9].*"}}}
---
# Keep all routes of this host in this VirtualService, with the logout route first. Every route
# needs the corsPolicy: without it, preflights reach the backend unchecked.
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: api, namespace: default}
spec:
  hosts: [api.example]
  gateways: [istio-system/api]
  http:
    # Users log out with their own token, which Rescind verifies.
    - match:
        - {method: {exact: DELETE}, uri: {exact: /v1/session}}
        - {method: {exact: DELETE}, uri: {exact: /v1/sessions}}
      route: [{destination: {host: rescind.default.svc.cluster.local, port: {number: 8080}}}]
      timeout: 2.5s
      retries: {attempts: 1, perTryTimeout: 1.2s, retryOn: 5xx}
      corsPolicy: &cors
        allowOrigins: [{exact: "https://app.example"}]
        allowMethods: [GET, POST, PUT, PATCH, DELETE]
        allowHeaders: ["*"] # Envoy repeats the headers that the page asks for.
        exposeHeaders: [WWW-Authenticate, DPoP-Nonce, Retry-After]
        allowCredentials: true
    - route: [{destination: {host: api.default.svc.cluster.local, port: {number: 80}}}]
      corsPolicy: *cors
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: rescind, namespace: default}
spec:
  host: rescind.default.svc.cluster.local
  trafficPolicy:
    # The gateway skips a node for 5 s if it does not answer. This applies to gRPC only, because
    # any client can provoke a 503 on the HTTP port.
    portLevelSettings:
      - port: {number: 9001}
        connectionPool: {tcp: {connectTimeout: 1s}}
        outlierDetection: {consecutiveGatewayErrors: 1, interval: 1s, baseEjectionTime: 5s, maxEjectionPercent: 50}
