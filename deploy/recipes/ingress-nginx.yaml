# ingress-nginx asks Rescind before it forwards a request. This recipe has not run in the
# controller; see docs/server/proxies.md. The ingress-nginx project ended in March 2026, so prefer
# another recipe for a new cluster.
#
# It expects the Helm release "rescind" in the namespace "default". If Rescind answers 400, 431 or
# 503, or does not answer, the client gets 500.
#
# Keep enable-underscores-in-headers off and ignore-invalid-headers on. These defaults drop
# lookalikes such as X_Auth_Subject, which CGI treats as an identity header.
#
# Add these keys to the controller's ConfigMap.
apiVersion: v1
kind: ConfigMap
metadata: {name: ingress-nginx-controller, namespace: ingress-nginx}
data:
  # The snippets below are required. With these two settings, anyone who can edit an Ingress can
  # configure nginx and read the controller's secrets.
  allow-snippet-annotations: "true"
  annotations-risk-level: Critical
  # A token has up to 32 KiB, and its forwarded claims come back as headers.
  large-client-header-buffers: 2 80k
  proxy-buffer-size: 80k
  proxy-busy-buffers-size: 160k
  # The controller checks every Ingress, unless it has enable-global-auth: "false".
  global-auth-url: http://rescind.default.svc.cluster.local:8080/v1/check?require_aud=api
  global-auth-method: GET
  # The controller replaces or removes these headers if the client sent them. Add each further header
  # in forward-claims, here and below. Otherwise the backend gets the value that the client sent.
  global-auth-response-headers: X-Auth-Issuer,X-Auth-Subject,X-Auth-Session,X-Auth-Token-Id,X-Auth-Scope,X-Auth-Roles
  # Without this snippet, the client could set the X-Forwarded headers that Rescind compares with
  # a DPoP proof, and a hung node would hold a request for 60 s. Its last two lines serve the
  # configuration-snippet of the Ingress "api".
  global-auth-snippet: |
    proxy_connect_timeout 1s;
    proxy_read_timeout 1200ms;
    proxy_set_header X-Forwarded-Method $request_method;
    proxy_set_header X-Forwarded-Uri $request_uri;
    proxy_set_header X-Forwarded-Host $http_host;
    proxy_hide_header WWW-Authenticate;
    set $rescind_location $uri;
  # WebSocket is the only upgrade allowed. With h2c, a client would get a connection to the backend
  # on which no request is checked.
  location-snippet: |
    if ($http_upgrade !~* "^(websocket)?$") {
      return 400;
    }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: api
  namespace: default
  annotations:
    # The query states the requirements for a token; see nginx.conf. These annotations repeat the
    # global settings, so that the API is never served unchecked if the ConfigMap lacks them.
    nginx.ingress.kubernetes.io/auth-url: http://rescind.default.svc.cluster.local:8080/v1/check?require_aud=api
    nginx.ingress.kubernetes.io/auth-method: GET
    nginx.ingress.kubernetes.io/auth-response-headers: X-Auth-Issuer,X-Auth-Subject,X-Auth-Session,X-Auth-Token-Id,X-Auth-Scope,X-Auth-Roles
    nginx.ingress.kubernetes.io/auth-snippet: |
      proxy_connect_timeout 1s;
      proxy_read_timeout 1200ms;
      proxy_set_header X-Forwarded-Method $request_method;
      proxy_set_header X-Forwarded-Uri $request_uri;
      proxy_set_header X-Forwarded-Host $http_host;
      proxy_hide_header WWW-Authenticate;
      set $rescind_location $uri;
    # A node clears a dead cookie with several Set-Cookie headers, which auth-always-set-cookie would
    # join into one. So nginx repeats a refused check, and sends the client that answer with the
    # status 401. A page of another origin can read it if http.cors-origins lists that origin.
    # Every 401 thus costs two checks. Copy this snippet to each Ingress with optional routes.
    nginx.ingress.kubernetes.io/configuration-snippet: |
      error_page 401 $rescind_location;
    # The controller answers OPTIONS requests from this origin itself, and checks all others. It
    # allows only a fixed list of headers, so add those that your pages send.
    nginx.ingress.kubernetes.io/enable-cors: "true"
    nginx.ingress.kubernetes.io/cors-allow-origin: https://app.example
    nginx.ingress.kubernetes.io/cors-allow-headers: Authorization,DPoP,Content-Type
    nginx.ingress.kubernetes.io/cors-expose-headers: WWW-Authenticate
spec:
  ingressClassName: nginx
  rules:
    - host: api.example
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: api, port: {number: 80}}}}
---
# The only exception: users log out with their own token, which Rescind verifies. OPTIONS is for the
# preflight of a logout, which a node answers for the origins in http.cors-origins.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: logout
  namespace: default
  annotations:
    nginx.ingress.kubernetes.io/enable-global-auth: "false"
    # nginx matches the normalized path but forwards the original one. Without the second test,
    # /v1/check/../session would reach another endpoint of Rescind.
    nginx.ingress.kubernetes.io/configuration-snippet: |
      if ($request_method !~ "^(DELETE|OPTIONS)$") {
        return 405;
      }
      if ($request_uri !~ "^/v1/sessions?(\?|$)") {
        return 404;
      }
spec:
  ingressClassName: nginx
  rules:
    - host: api.example
      http:
        paths:
          - {path: /v1/session, pathType: Exact, backend: {service: {name: rescind, port: {number: 8080}}}}
          - {path: /v1/sessions, pathType: Exact, backend: {service: {name: rescind, port: {number: 8080}}}}
