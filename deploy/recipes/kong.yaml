# Kong Gateway asks Rescind before it forwards a request. Kong has no free plugin for that, so a
# Lua function does it. This recipe has not run in Kong; see docs/server/proxies.md.
#
# The function needs resty.http. Allow it in kong.conf, or every checked request gets 500:
#
#   untrusted_lua = lax                          # Kong 3.14 and later
#   untrusted_lua_sandbox_requires = resty.http  # earlier versions
#
# A token has up to 32 KiB, so kong.conf also needs:
#
#   nginx_http_large_client_header_buffers = 2 80k
#
# List your nodes twice: in the upstream for logouts, and in the function for checks.
_format_version: "3.0"

upstreams:
  - name: rescind
    targets: [{target: "127.0.0.1:8080"}, {target: "127.0.0.1:8081"}] # at least two nodes
    healthchecks:
      active:
        http_path: /readyz
        timeout: 1
        healthy: {interval: 1, successes: 1}
        unhealthy: {interval: 1, http_failures: 1, tcp_failures: 1, timeouts: 1}

services:
  - name: rescind
    host: rescind
    port: 8080
    retries: 1
    connect_timeout: 1000
    read_timeout: 1200 # longer than checks.version-wait
    routes:
      # Users log out with their own token, which Rescind verifies.
      - {name: logout, protocols: [http, https], methods: [DELETE], paths: ["~/v1/sessions?$"], strip_path: false}

  - name: api
    url: http://127.0.0.1:9000
    routes:
      # Remove http, here and above, once Kong has your certificate.
      - {name: api, protocols: [http, https], paths: [/]}

# These plugins are global, so they cover every route. Kong runs only the most specific instance
# of a plugin: a pre-function on a route or a service would replace the check there.
plugins:
  - name: cors
    config:
      origins: ["https://app.example"]
      methods: [GET, POST, PUT, PATCH, DELETE]
      # Without the field "headers", Kong repeats the headers that the page asks for.
      exposed_headers: [WWW-Authenticate, DPoP-Nonce, Retry-After]
      credentials: true
      preflight_continue: false # otherwise preflights reach the backend unchecked
  - name: pre-function
    config:
      access:
        - |
          -- The function asks the nodes directly. On a route through Kong, /v1/check would be
          -- public, and Kong would overwrite X-Forwarded-Host, which DPoP needs.
          local nodes = { "127.0.0.1:8080", "127.0.0.1:8081" }
          -- The query states the requirements for a token; see nginx.conf.
          local check = "/v1/check?require_aud=api"
          -- The names of the routes that are not checked.
          local unchecked = { logout = true }

          -- Remove identity headers that the client sent, including lookalikes such as
          -- X_Auth_Subject, which CGI treats as the same header.
          local sent, count = kong.request.get_headers(1000), 0
          for name, value in pairs(sent) do
            count = count + (type(value) == "table" and #value or 1)
            if name:lower():find("^x[^a-z0-9]auth[^a-z0-9]") then
              kong.service.request.clear_header(name)
            end
          end
          if count >= 1000 then -- the loop may have missed further headers
            return kong.response.exit(431)
          end
          -- Kong later removes every header that Connection names, even an identity header.
          kong.service.request.clear_header("Connection")

          -- The cors plugin runs next, and answers the requests that meet these conditions.
          local preflight = kong.request.get_method() == "OPTIONS"
            and (kong.request.get_header("Origin") or "") ~= ""
            and kong.request.get_header("Access-Control-Request-Method")
          local route = kong.router.get_route()
          if preflight or (route and unchecked[route.name]) then
            return
          end

          local headers = {
            ["X-Forwarded-Method"] = kong.request.get_method(),
            ["X-Forwarded-Uri"] = kong.request.get_path_with_query(),
            ["X-Forwarded-Host"] = sent["host"],
          }
          for _, name in ipairs({
            "authorization", "dpop", "cookie", "origin", "sec-fetch-site", "sec-fetch-mode", "sec-websocket-version",
            "rescind-version", "rescind-max-staleness",
            "x-forwarded-access-token", "cf-access-jwt-assertion", -- list all of checks.token-headers
          }) do
            headers[name] = sent[name]
          end

          -- Ask a random node, and the next one if the first fails or cannot decide.
          local first, answer = math.random(#nodes), nil
          for attempt = 0, 1 do
            local client = require("resty.http").new()
            client:set_timeout(1200) -- longer than checks.version-wait
            local node = nodes[(first + attempt) % #nodes + 1]
            answer = client:request_uri("http://" .. node .. check, { headers = headers })
            if answer and answer.status < 500 then
              break
            end
          end

          if not answer or answer.status >= 500 then
            return kong.response.exit(503,
              [[{"type":"urn:rescind:problem:cannot-know","title":"Token cannot be checked right now","status":503}]],
              { ["Content-Type"] = "application/problem+json", ["Cache-Control"] = "no-store", ["Retry-After"] = "1" })
          end
          if answer.status ~= 200 then
            local refusal = {}
            for _, name in ipairs({ "Content-Type", "Cache-Control", "WWW-Authenticate", "DPoP-Nonce", "Set-Cookie" }) do
              refusal[name] = answer.headers[name]
            end
            return kong.response.exit(answer.status, answer.body, refusal)
          end
          for _, name in ipairs({ "Issuer", "Subject", "Session", "Token-Id", "Scope", "Roles" }) do
            local value = answer.headers["X-Auth-" .. name]
            if value and value ~= "" then
              kong.service.request.set_header("X-Auth-" .. name, value)
            end
          end
