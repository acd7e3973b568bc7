package httpapi

import (
	"fmt"
	"net/http"
	"strings"

	"rescind/internal/server/ssf"
	"rescind/internal/server/statuslist"
)

// index lists what this node serves, for people who open its address.
func (f *router) index(w http.ResponseWriter) {
	a := f.api
	var page strings.Builder
	fmt.Fprintf(&page, "Rescind %s\n\n%s\n\n", a.cfg.Version, a.readyLine())
	for _, rt := range f.listed {
		fmt.Fprintf(&page, "%-7s %-24s %-15s %s%s\n", rt.method, rt.path, rt.who, rt.what, f.offNote(rt))
	}
	page.WriteString("\nbearer: an access token; admin: the admin token; send either as Authorization: Bearer\n")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Write([]byte(page.String()))
}

func (a *API) readyLine() string {
	ready := a.readiness(a.status())
	line := "ready"
	if !ready.Ready {
		line = "not ready"
	}
	if len(ready.Reasons) > 0 {
		line += ": " + strings.Join(ready.Reasons, "; ")
	}
	return line
}

// offNote says what this node's configuration leaves out.
func (f *router) offNote(rt route) string {
	switch {
	case rt.who == byAdmin && !f.access.Open():
		return " (off: no admin token)"
	case (rt.who == byReceiver || rt.path == ssf.ConfigurationPath) && f.api.cfg.Transmitter == nil:
		return " (off: no receivers)"
	case rt.path == jwksPath && f.settings.jwks == nil:
		return " (off: no public keys)"
	case rt.path == statuslist.Path && f.settings.lists.Empty():
		return " (off: not published)"
	}
	return ""
}
