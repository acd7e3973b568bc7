-- http-request lua.rescind PATH: asks Rescind about the token of a request and
-- leaves the answer in txn.rescind_*. Without an answer it sets nothing, and the
-- request is refused by haproxy.cfg.

-- Only these go to Rescind: the token, what a request may ask of a check, and what
-- browsers say of a page. The last line must list every header in checks.token-headers.
local asked = {
    "authorization", "rescind-version", "rescind-max-staleness", "dpop", "cookie",
    "origin", "sec-fetch-site", "sec-fetch-mode", "sec-websocket-version",
    "x-forwarded-access-token", "cf-access-jwt-assertion",
}

local answered = {
    ["www-authenticate"] = "txn.rescind_challenge",
    ["dpop-nonce"] = "txn.rescind_nonce",
    ["x-auth-issuer"] = "txn.rescind_issuer",
    ["x-auth-subject"] = "txn.rescind_subject",
    ["x-auth-session"] = "txn.rescind_session",
    ["x-auth-token-id"] = "txn.rescind_token_id",
    ["x-auth-scope"] = "txn.rescind_scope",
    ["x-auth-roles"] = "txn.rescind_roles",
}

local function milliseconds()
    local now = core.now()
    return now.sec * 1000 + now.usec / 1000
end

-- A node may be back that the health checks have not seen yet, while the other has just
-- gone. So what fails quickly is asked once more, after the next check (downinter).
local function ask(request)
    local began = milliseconds()
    local answer = core.httpclient():get(request)
    if answer ~= nil and (answer.status or 0) >= 500 and milliseconds() - began < 350 then
        core.msleep(150)
        answer = core.httpclient():get(request)
    end
    return answer
end

core.register_action("rescind", { "http-req" }, function(txn, path)
    local sent, headers = txn.http:req_get_headers(), {}
    for _, name in ipairs(asked) do
        if sent[name] ~= nil then
            headers[name] = {}
            for _, value in pairs(sent[name]) do -- all: two tokens are refused
                table.insert(headers[name], value)
            end
        end
    end
    headers["x-forwarded-method"] = { txn.f:method() }
    headers["x-forwarded-uri"] = { txn.f:pathq() }
    headers["x-forwarded-host"] = { txn.f:req_hdr("host") }
    local answer = ask {
        url = "http://127.0.0.1" .. path, dst = "abns@rescind-checks", headers = headers, timeout = 2800,
    }
    if answer == nil or answer.status == nil then
        return
    end
    for name, variable in pairs(answered) do
        local values = answer.headers[name]
        local value = values and (values[0] or values[1])
        if value ~= nil and value ~= "" then
            txn:set_var(variable, value)
        end
    end
    local origin = answer.headers["access-control-allow-origin"]
    if origin ~= nil and answer.status ~= 200 then -- else the backend says who may read
        txn:set_var("txn.rescind_origin", origin[0] or origin[1])
    end
    local cookies = {}
    for _, value in pairs(answer.headers["set-cookie"] or {}) do
        table.insert(cookies, value)
    end
    txn:set_var("txn.rescind_cookies", table.concat(cookies, "\n"))
    -- haproxy.cfg would write a line's end as %0A, and the body would not be JSON.
    txn:set_var("txn.rescind_problem", ((answer.body or ""):gsub("%s+$", "")))
    txn:set_var("txn.rescind_status", answer.status)
end, 1)

-- http-request lua.rescind_unauthorized: sends the client the node's 401. The node clears a dead
-- cookie with any number of Set-Cookie headers, which "http-request return" cannot send.
core.register_action("rescind_unauthorized", { "http-req" }, function(txn)
    local reply = txn:reply { status = 401, body = txn:get_var("txn.rescind_problem") }
    reply:add_header("content-type", "application/problem+json")
    reply:add_header("cache-control", "no-store")
    reply:add_header("www-authenticate", txn:get_var("txn.rescind_challenge"))
    for cookie in txn:get_var("txn.rescind_cookies"):gmatch("[^\n]+") do
        reply:add_header("set-cookie", cookie)
    end
    txn:done(reply)
end)
