# Apache APISIX asks Rescind before it forwards a request. This recipe is written for APISIX 3.18,
# and has not run in it; see docs/server/proxies.md. The file is for standalone mode, and the Admin API
# takes the same fields.
#
# A Lua function makes the check, because the forward-auth plugin knows only one node. That plugin
# also reports the host without its port and the path decoded, which breaks DPoP proofs.
#
# A token has up to 32 KiB, so config.yaml needs:
#
#   nginx_config:
#     http_configuration_snippet: "large_client_header_buffers 2 80k;"
#
# List your nodes twice: in the upstream for logouts, and in the function for checks.
upstreams:
  - id: rescind
    type: roundrobin
    nodes: {"127.0.0.1:8080": 1, "127.0.0.1:8081": 1} # at least two nodes
    retries: 1
    timeout: {connect: 1, send: 1, read: 1.2} # longer than checks.version-wait
    checks:
      active:
        http_path: /readyz
        timeout: 1
        healthy: {interval: 1, successes: 1}
        unhealthy: {interval: 1, http_failures: 1, tcp_failures: 1, timeouts: 1, http_statuses: [503]}
  - id: api
    type: roundrobin
    nodes: {"127.0.0.1:9000": 1}

routes:
  - id: api
    uri: /*
    upstream_id: api
    enable_websocket: true

  # Users log out with their own token, which Rescind verifies.
  - id: logout
    methods: [DELETE]
    uris: [/v1/session, /v1/sessions]
    # APISIX matches the normalized path but forwards the original one. Without this condition,
    # /v1/check/../session would reach another endpoint of Rescind.
    vars: [[real_request_uri, "~~", '^/v1/sessions?(\?|$)']]
    upstream_id: rescind

# A global rule covers every route. Do not use serverless-pre-function in a second global rule:
# APISIX would then run neither, and check nothing.
global_rules:
  - id: rescind
    plugins:
      # This plugin answers every OPTIONS request itself, before the check.
      cors:
        allow_origins: https://app.example
        allow_methods: GET,POST,PUT,PATCH,DELETE
        allow_headers: "**" # APISIX repeats the headers that the page asks for.
        expose_headers: WWW-Authenticate,DPoP-Nonce,Retry-After
        allow_credential: true
      serverless-pre-function:
        phase: access
        functions:
          - |
            local core = require("apisix.core")
            local http = require("resty.http")

            -- The function asks the nodes directly. On a route through APISIX, /v1/check would be
            -- exposed, and APISIX would overwrite X-Forwarded-Host, which DPoP needs.
            local nodes = { "127.0.0.1:8080", "127.0.0.1:8081" }
            -- The query states the requirements for a token; see nginx.conf.
            local check = "/v1/check?require_aud=api"
            -- The IDs of the routes that are not checked.
            local unchecked = { logout = true }

            -- Asks a random node, and the next one if the first fails or cannot decide.
            local function ask(headers)
              local first = math.random(#nodes)
              for attempt = 0, 1 do
                local client = http.new()
                client:set_timeout(1200) -- longer than checks.version-wait
                local node = nodes[(first + attempt) % #nodes + 1]
                local answer = client:request_uri("http://" .. node .. check, { headers = headers })
                if answer and answer.status < 500 then
                  return answer
                end
              end
            end

            return function(_, ctx)
              -- Remove identity headers that the client sent, including lookalikes such as
              -- X_Auth_Subject, which CGI treats as the same header.
              local sent = ngx.req.get_headers(0)
              for name in pairs(sent) do
                if name:lower():find("^x[^a-z0-9]auth[^a-z0-9]") then
                  core.request.set_header(ctx, name, nil)
                end
              end
              -- enable_websocket forwards any upgrade. With h2c, a client would get a connection
              -- to the backend on which no request is checked.
              local websocket = type(sent["upgrade"]) == "string" and sent["upgrade"]:lower() == "websocket"
              core.request.set_header(ctx, "Upgrade", websocket and "websocket" or nil)
              core.request.set_header(ctx, "Connection", websocket and "upgrade" or nil)

              if unchecked[ctx.route_id] then
                return
              end

              local headers = {
                ["X-Forwarded-Method"] = ngx.req.get_method(),
                ["X-Forwarded-Uri"] = ngx.var.request_uri,
                ["X-Forwarded-Host"] = sent["host"],
              }
              for _, name in ipairs({
                "authorization", "dpop", "cookie", "origin", "sec-fetch-site", "sec-fetch-mode", "sec-websocket-version",
                "rescind-version", "rescind-max-staleness",
                "x-forwarded-access-token", "cf-access-jwt-assertion", -- list all of checks.token-headers
              }) do
                headers[name] = sent[name]
              end

              local answer = ask(headers)
              if not answer then
                core.response.set_header("Content-Type", "application/problem+json")
                core.response.set_header("Cache-Control", "no-store")
                core.response.set_header("Retry-After", "1")
                return 503, [[{"type":"urn:rescind:problem:cannot-know","title":"Token cannot be checked right now","status":503}]]
              end
              if answer.status ~= 200 then
                for _, name in ipairs({ "Content-Type", "Cache-Control", "WWW-Authenticate", "DPoP-Nonce", "Set-Cookie" }) do
                  core.response.set_header(name, answer.headers[name])
                end
                return answer.status, answer.body
              end
              for _, name in ipairs({ "Issuer", "Subject", "Session", "Token-Id", "Scope", "Roles" }) do
                local value = answer.headers["X-Auth-" .. name]
                if value and value ~= "" then
                  core.request.set_header(ctx, "X-Auth-" .. name, value)
                end
              end
            end
#END
