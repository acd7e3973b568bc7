package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"rescind/internal/base/problem"
	"rescind/internal/server/access"
	"rescind/internal/server/admin"
	"rescind/internal/server/feed"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/oauth"
	"rescind/internal/server/provider"
	"rescind/internal/server/sessions"
	"rescind/internal/server/ssf"
	"rescind/internal/server/statuslist"
)

// route is one row of the route table. The dispatch and the index page are both built from that table, so they cannot
// disagree.
type route struct {
	method string // The value is one HTTP method, or anyMethod. A GET route also serves HEAD.
	path   string
	who    callers // These callers may use the route. They determine which listeners serve it.
	what   string  // The index page shows this description.
	serve  http.HandlerFunc
}

const (
	anyMethod   = "*"
	checkPath   = forwardauth.Path
	metricsPath = "/metrics"

	// The dashboard's pages are at dashboardPath and below it.
	dashboardPath = "/dashboard/"
)

// table returns all routes. Their handlers use the settings of f.
func (f *router) table() []route {
	a := f.api
	return []route{
		{anyMethod, checkPath, byBearer,
			"check whether a token is valid and not revoked (forward auth; any subpath works)", a.check},
		{http.MethodDelete, "/v1/session", byBearer, "log out this device", f.limited(f.sessions.EndSession)},
		{http.MethodDelete, "/v1/sessions", byBearer, "log out everywhere", f.limited(f.sessions.EndSessions)},
		{http.MethodPost, "/v1/sessions", byClient | byAdmin,
			"start a session for a user", f.loggingIn(f.sessions.PostSession)},
		{http.MethodDelete, sessions.SessionPath, byClient | byAdmin,
			"log out one session by its ID", f.managingUsers(f.sessions.EndNamedSession)},
		{http.MethodPost, "/v1/session/end-others", byClient | byToken,
			"log out all other devices, given a refresh token", f.oauthLimited(f.sessions.EndOtherSessions)},
		{http.MethodPost, sessions.PasswordPath, byClient | byAdmin,
			"end the sessions that started before a password change", f.managingUsers(f.sessions.PostPasswordChanged)},
		{http.MethodPost, admin.SuspendPath, byClient | byAdmin,
			"suspend a user: reject all tokens, including new ones", f.managingUsers(f.admin.PostSuspend)},
		{http.MethodPost, admin.ReinstatePath, byClient | byAdmin,
			"lift a user's suspension", f.managingUsers(f.admin.PostReinstate)},
		{http.MethodPost, "/v1/one-time-tokens", byClient | byAdmin,
			"issue a one-time token, such as for an email link", f.issuing(f.sessions.PostOneTimeToken)},
		{http.MethodGet, "/v1/session/events", byBearer,
			"get notified when this token is revoked or expires (server-sent events)",
			a.writeErrors(f.sessions.GetSessionEvents)},
		{http.MethodPost, "/v1/backchannel-logout", byToken,
			"OpenID Connect Back-Channel Logout 1.0", f.oauthLimited(f.providers.PostLogout)},
		{http.MethodPost, "/v1/security-events", byToken,
			"push a security event (RFC 8935, Shared Signals, CAEP, RISC)", f.limited(f.providers.PostEvent)},
		{http.MethodPost, ssf.PollPath, byReceiver,
			"poll for security events about revocations (RFC 8936)", f.receiverOnly(a.receivers.PostPoll)},
		{http.MethodPost, ssf.VerifyPath, byReceiver,
			"request a verification event (Shared Signals)", f.receiverOnly(a.receivers.PostVerify)},
		{http.MethodGet, ssf.StreamPath, byReceiver,
			"read the receiver's security event stream", f.receiverOnly(a.receivers.GetStream)},
		{http.MethodPost, ssf.StreamPath, byReceiver,
			"create the stream", f.receiverOnly(a.receivers.SetStream)},
		{http.MethodPatch, ssf.StreamPath, byReceiver,
			"update the stream", f.receiverOnly(a.receivers.SetStream)},
		{http.MethodPut, ssf.StreamPath, byReceiver,
			"replace the stream", f.receiverOnly(a.receivers.SetStream)},
		{http.MethodDelete, ssf.StreamPath, byReceiver,
			"delete the stream", f.receiverOnly(a.receivers.DeleteStream)},
		{http.MethodGet, ssf.StatusPath, byReceiver,
			"read the stream's status", f.receiverOnly(a.receivers.GetStatus)},
		{http.MethodPost, ssf.StatusPath, byReceiver,
			"enable, pause or disable the stream", f.receiverOnly(a.receivers.PostStatus)},
		{http.MethodPost, "/v1/revocations", byAdmin,
			"revoke by scope and id, or by token", f.adminOnly(f.admin.PostRevocation)},
		{http.MethodPost, "/v1/revocations/bulk", byAdmin,
			"revoke in bulk, one revocation per line (NDJSON)", f.adminOnly(f.admin.PostBulk)},
		{http.MethodGet, admin.BackupPath, byAdmin,
			"download an encrypted backup of all revocations", f.adminOnly(f.admin.GetBackup)},
		{http.MethodPost, "/v1/restore", byAdmin,
			"restore a backup", f.adminOnly(f.admin.PostBackup)},
		{http.MethodGet, feed.Path, byFollower, "read all revocations, then poll for changes", a.getFeed},
		{http.MethodPost, "/v1/tokens/consume", byBearer | byAdmin,
			"consume a one-time token: 200 the first time, then 409", f.limited(f.sessions.PostConsume)},
		{http.MethodPost, "/v1/explain", byAdmin,
			"explain why a token is accepted or rejected", f.adminOnly(f.admin.PostExplain)},
		{http.MethodGet, "/v1/cluster", byAdmin, "members, staleness, counters", f.adminOnly(f.admin.GetCluster)},
		{http.MethodPost, "/v1/members/accept-loss", byAdmin,
			"recover quorum after losing most data directories", f.adminOnly(f.admin.PostAcceptLoss)},
		{http.MethodPost, admin.ForgetPath, byAdmin,
			"remove a permanently lost member", f.adminOnly(f.admin.PostForget)},
		{http.MethodGet, "/v1/events", byAdmin,
			"stream revocations and membership changes (server-sent events)", f.adminOnly(f.admin.GetEvents)},
		{http.MethodPost, "/oauth2/revoke", byToken, "revoke a token (RFC 7009)", f.oauthLimited(f.oauth.PostRevoke)},
		{http.MethodPost, oauth.GlobalRevocationPath, byProvider | byClient | byAdmin,
			"log a user out everywhere (Okta Universal Logout)", f.oauthLimited(f.providers.PostGlobalRevocation)},
		{http.MethodPost, "/oauth2/token", byClient | byToken,
			"exchange a refresh token (RFC 6749)", f.oauthLimited(f.sessions.PostToken)},
		{http.MethodPost, "/oauth2/introspect", byClient | byAdmin,
			"introspect a token (RFC 7662)", f.oauth.Answered(f.oauth.PostIntrospect)},
		{http.MethodGet, jwksPath, byAnyone, "verification keys", a.writeErrors(f.getJWKS)},
		{http.MethodGet, oauth.MetadataPath, byAnyone,
			"authorization server metadata (RFC 8414)", f.oauth.GetMetadata},
		{http.MethodGet, oauth.ResourcePath, byAnyone,
			"protected resource metadata (RFC 9728)", f.oauth.GetResource},
		{http.MethodGet, statuslist.Path, byAnyone,
			"a Token Status List", a.writeErrors(f.settings.lists.Get)},
		{http.MethodGet, ssf.ConfigurationPath, byAnyone,
			"transmitter metadata (Shared Signals)", a.writeErrors(a.receivers.GetConfiguration)},
		{http.MethodGet, "/healthz", byAnyone, "liveness", a.healthz},
		{http.MethodGet, "/readyz", byAnyone, "readiness, with reasons", a.readyz},
		{http.MethodGet, "/readyz/fresh", byAnyone, "readiness that also fails while the node is stale", a.readyzFresh},
		{http.MethodGet, metricsPath, byAnyone, "Prometheus", func(w http.ResponseWriter, r *http.Request) {
			a.metrics.ServeHTTP(w, r)
		}},
		{http.MethodGet, "/openapi.json", byAnyone, "this API's description (OpenAPI 3.1)", a.openapi},
		{anyMethod, dashboardPath, byAdmin, "dashboard pages; open / in a browser", a.dashboard.ServeHTTP},
		{http.MethodGet, "/", byAnyone, "this page", f.front},
	}
}

// handler is an HTTP handler that returns its error. The caller writes the error response.
type handler = func(http.ResponseWriter, *http.Request) error

// writeErrors adapts next to net/http. If next returns an error, the adapter logs the error and writes it as a problem.
func (a *API) writeErrors(next handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := next(w, r); err != nil {
			problem.Log(a.log, r, err)
			problem.Write(w, err, forwardauth.Realm)
		}
	}
}

// adminOnly admits only administrators.
func (f *router) adminOnly(next handler) http.HandlerFunc {
	return f.access.AdminOnly(f.api.writeErrors(next))
}

// receiverOnly admits only the receivers of security events.
func (f *router) receiverOnly(next handler) http.HandlerFunc {
	return f.limited(f.api.receivers.ReceiverOnly(next))
}

// issuing admits the callers that may start sessions.
func (f *router) issuing(next handler) http.HandlerFunc {
	return f.api.writeErrors(f.sessions.Issuing(next))
}

// loggingIn is like issuing. If a login ends the user's other sessions, it stores records and is limited like a logout.
func (f *router) loggingIn(next handler) http.HandlerFunc {
	if f.sessions.Only == 0 {
		return f.issuing(next)
	}
	return f.access.Limited(f.issuing(next))
}

// managingUsers admits administrators and the clients that may issue tokens, also on a node without an issuer. These
// requests have the rate limit of logouts, because each stores a record.
func (f *router) managingUsers(next handler) http.HandlerFunc {
	return f.limited(f.sessions.ManagingUsers(next))
}

// limited applies the rate limit of each client address to next.
func (f *router) limited(next handler) http.HandlerFunc {
	return f.access.Limited(f.api.writeErrors(next))
}

// oauthLimited is like limited, but answers in the error format of OAuth.
func (f *router) oauthLimited(next handler) http.HandlerFunc {
	return f.access.Limited(f.oauth.Answered(next))
}

// getFeed answers programs that follow the node over HTTP.
func (a *API) getFeed(w http.ResponseWriter, r *http.Request) {
	if a.member != nil && a.member.InMemory() {
		problem.NotHere.Write(w, problem.NoCopyOfMemory("the feed"))
		return
	}
	feed.Serve(w, r, a.cfg.Node, a.drained)
}

// listener selects the endpoints that a handler serves.
type listener int

const (
	everyone listener = iota // This listener serves all endpoints.
	public                   // This listener recognises no administrator, and serves no metrics.
	admins                   // This listener serves administrators, and the endpoints that need no credentials.
	numListeners
)

func (l listener) serves(rt route) bool {
	switch l {
	case public:
		return rt.who != byAdmin && rt.path != metricsPath
	case admins:
		return rt.who&byAdmin != 0 || rt.who == byAnyone
	}
	return true
}

// Handler returns a handler that serves all endpoints.
func (a *API) Handler() http.Handler { return a.handler(everyone) }

// PublicHandler returns the handler for a public listener. Use it with [API.AdminHandler] to put administration on
// a separate listener. It recognises no administrator and serves neither the admin endpoints nor metrics. Only
// clients may introspect there, and only a one-time token's bearer may consume it.
func (a *API) PublicHandler() http.Handler { return a.handler(public) }

// AdminHandler returns the handler for an admin listener. It serves the endpoints that administrators may use, and
// those that need no credentials, such as health and metrics.
func (a *API) AdminHandler() http.Handler { return a.handler(admins) }

// handler answers each request with the settings in effect when it begins.
func (a *API) handler(l listener) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { a.settings.Load().routers[l].ServeHTTP(w, r) })
}

// router serves one listener with one version of the settings. It is not a [http.ServeMux], which redirects a path that
// contains // or "..". An Envoy that appends the original path to /v1/check would mistake that redirect for the
// verdict.
type router struct {
	api      *API
	settings *settings

	access    *access.Rules
	admin     *admin.Endpoints
	oauth     *oauth.Endpoints
	sessions  *sessions.Endpoints
	providers *provider.Endpoints

	routes map[string][]route // routes holds the routes of each path, one for each method.
	listed []route            // listed holds the same routes in the order of the table.
}

// routePath returns the table's path that matches a request's path.
func routePath(path string) string {
	if path+"/" == dashboardPath {
		return dashboardPath
	}
	for _, p := range []struct{ prefix, suffix, path string }{
		{checkPath + "/", "", checkPath},
		{dashboardPath, "", dashboardPath},
		{oauth.MetadataPath + "/", "", oauth.MetadataPath},
		{oauth.ResourcePath + "/", "", oauth.ResourcePath},
		{ssf.ConfigurationPath + "/", "", ssf.ConfigurationPath},
		{statuslist.Prefix, "", statuslist.Path},
		{sessions.SessionPrefix, "", sessions.SessionPath},
		{sessions.SubjectPrefix, sessions.PasswordSuffix, sessions.PasswordPath},
		{admin.SubjectPrefix, admin.SuspendSuffix, admin.SuspendPath},
		{admin.SubjectPrefix, admin.ReinstateSuffix, admin.ReinstatePath},
		{admin.MemberPrefix, admin.ForgetSuffix, admin.ForgetPath},
	} {
		below, ok := strings.CutPrefix(path, p.prefix)
		name, ends := strings.CutSuffix(below, p.suffix)
		if ok && ends && (name != "" || !strings.Contains(p.path, "{")) {
			return p.path
		}
	}
	return path
}

// ServeHTTP implements http.Handler.
func (f *router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a := f.api
	header := w.Header()
	header["X-Content-Type-Options"] = nosniff
	header["Cache-Control"] = noStore
	if a.draining.Load() {
		header["Connection"] = closeConnection
	}
	defer a.recoverPanic(w, r)
	path := routePath(r.URL.Path)
	candidates := f.routes[path]
	if f.shareWith(w, r, candidates) {
		return
	}
	at := slices.IndexFunc(candidates, func(rt route) bool { return rt.allows(r.Method) })
	if path != checkPath {
		w = closeIfUnread(w, r)
	}
	switch {
	case len(candidates) == 0:
		problem.NotFound.Write(w, "there is no endpoint at this path; GET / lists the endpoints")
	case at < 0:
		header.Set("Allow", allowed(candidates))
		problem.Method.Write(w, "this path supports "+allowed(candidates))
	default:
		rt := candidates[at]
		r.Pattern = rt.path
		if rt.path != checkPath {
			if u, ok := w.(*closeIfUnreadWriter); ok {
				r.Body = u.track(r.Body)
			}
		}
		rt.serve(w, r)
	}
}

// All responses share these header values, so that a check does not allocate them.
var (
	nosniff = []string{"nosniff"}
	noStore = []string{"no-store"}

	// closeConnection ends a keep-alive connection, so that a load balancer sends the client to another node. The old
	// connection would otherwise stay with this node until the node stops.
	closeConnection = []string{"close"}
)

// isPublicDocument reports whether the route serves a document that anybody may read, such as metadata.
func (rt route) isPublicDocument() bool {
	return strings.HasPrefix(rt.path, "/.well-known/") || rt.path == statuslist.Path || rt.path == "/openapi.json"
}

func (rt route) allows(method string) bool {
	return rt.method == anyMethod || rt.method == method || rt.method == http.MethodGet && method == http.MethodHead
}

// allowed returns the value of the Allow header for the routes of one path.
func allowed(routes []route) string {
	var methods []string
	for _, rt := range routes {
		if methods = append(methods, rt.method); rt.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
	}
	return strings.Join(methods, ", ")
}

// recoverPanic answers 500 if the request's handler has panicked, and logs where the panic occurred.
func (a *API) recoverPanic(w http.ResponseWriter, r *http.Request) {
	value := recover()
	if value == nil {
		return
	}
	if value == http.ErrAbortHandler {
		panic(value)
	}
	problem.LogPanic(a.log, r, value)
	problem.Unexpected.Write(w, "the request failed unexpectedly; see the node's log")
}
