package proxies_test

import (
	"net/http"
	"slices"
	"testing"
)

// Chromium marks a WebSocket from another site only by its Origin, so each recipe must pass that on, with the host.
func TestAnotherSiteCannotUseTheCookie(t *testing.T) {
	t.Parallel()
	s := newSetup(t)
	s.meet(t)
	cookie := []string{"Cookie", "token=" + mint(t, "a")}
	socket := slices.Concat(cookie, []string{
		"Connection", "Upgrade", "Upgrade", "websocket",
		"Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==",
	})

	for _, p := range slices.Concat(checkingProxies(), envoys) {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			front := p.start(t, s.backend.URL, s.addrs())
			expect := func(want int, method, origin string, headers []string) {
				t.Helper()
				got := ask(t, method, front, "", "", slices.Concat(headers, []string{"Origin", origin})...)
				if got.StatusCode != want {
					t.Errorf("%s from %s gets %d, want %d", method, origin, got.StatusCode, want)
				}
			}

			expect(http.StatusForbidden, "POST", "https://evil.example", cookie)
			expect(http.StatusForbidden, "GET", "https://evil.example", socket)
			expect(http.StatusForbidden, "GET", page, socket) // CORS does not govern WebSockets.
			expect(http.StatusOK, "POST", front, cookie)
			if p.imitate == nil { // The stand-ins for the gateways carry no WebSocket.
				expect(http.StatusSwitchingProtocols, "GET", front, socket)
			}
		})
	}
}
