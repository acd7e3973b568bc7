-- Runs the function of kong.yaml or apisix.yaml on one request, against stand-ins for the parts of
-- the gateway's API that the function uses. lua_test.go writes Lua tables to standard input, one on
-- each line. This script prints one action on each line, as percent-encoded words.

local function receive()
    return assert(loadstring("return " .. io.read()))()
end

local function emit(...)
    local words = {}
    for i, word in ipairs({ ... }) do
        words[i] = tostring(word):gsub("%W", function(c) return ("%%%02X"):format(c:byte()) end)
    end
    io.write(table.concat(words, " "), "\n")
    io.flush()
end

-- As in OpenResty, names are in lower case, lookups ignore case, and a repeated header is a list.
local function header_table(lists)
    local headers = {}
    for name, values in pairs(lists) do
        headers[name] = #values == 1 and values[1] or values
    end
    return setmetatable(headers, { __index = function(t, name) return rawget(t, name:lower()) end })
end

local function emit_headers(action, headers)
    for name, values in pairs(headers or {}) do
        for _, value in ipairs(type(values) == "table" and values or { values }) do
            emit(action, name, value)
        end
    end
end

local request = receive()
math.randomseed(request.seed)
math.random() -- the first number barely depends on the seed

local function get_headers() return header_table(request.headers) end
local function get_method() return request.method end

local function set_header(name, value)
    request.headers[name:lower()] = value and { value }
    emit(value and "set" or "clear", name, value)
end

local function exit(status, body, headers)
    emit_headers("response-header", headers)
    emit("exit", status, body or "")
    os.exit(0)
end

local client = { set_timeout = function() end }
function client:request_uri(url, options)
    emit_headers("check-header", options.headers)
    emit("check", url)
    local answer = receive()
    if not answer then
        return nil, "connection refused"
    end
    answer.headers = header_table(answer.headers)
    return answer
end

local modules = { ["resty.http"] = { new = function() return client end } }

-- The function sees only these globals, which Kong's sandbox allows too.
local globals = {
    ipairs = ipairs, pairs = pairs, type = type, math = { random = math.random },
    require = function(name) return assert(modules[name], name) end,
}
local chunk = setfenv(assert(loadstring(request.source)), globals)

if request.gateway == "kong" then
    globals.kong = {
        request = {
            get_headers = get_headers,
            get_header = function(name) return (request.headers[name:lower()] or {})[1] end,
            get_method = get_method,
            get_path_with_query = function() return request.uri end,
        },
        router = { get_route = function() return { name = request.route } end },
        service = { request = { set_header = set_header, clear_header = set_header } },
        response = { exit = exit },
    }
    chunk()
else
    globals.ngx = { req = { get_headers = get_headers, get_method = get_method }, var = { request_uri = request.uri } }
    modules["apisix.core"] = {
        request = { set_header = function(_, name, value) set_header(name, value) end },
        response = { set_header = function(name, value) emit_headers("response-header", { [name] = value }) end },
    }
    local status, body = chunk()({}, { route_id = request.route })
    if status then
        exit(status, body)
    end
end
emit("pass")
