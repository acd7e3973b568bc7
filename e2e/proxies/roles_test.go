package proxies_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// The manual's sample of forward-claims names X-Auth-Roles, so each recipe must guard that header as it stands.
func TestClientsCannotForgeRoles(t *testing.T) {
	t.Parallel()
	for _, p := range slices.Concat(proxies, envoys, luaGateways, []proxy{ingressNginx}) {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			front := startBeforeReplica(t, p)

			for roles, raw := range map[string]string{
				"reader": mintNow(t, "a", "groups", []string{"reader"}),
				"":       mintNow(t, "b"),
			} {
				answer := ask(t, "GET", front, raw, "", "X-Auth-Roles", "admin")
				if got := rolesAtBackend(t, answer); got != roles {
					t.Errorf("the token has the roles %q, and the backend gets %q", roles, got)
				}
			}
		})
	}
}

func rolesAtBackend(t *testing.T, answer *http.Response) string {
	t.Helper()
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("the request gets %s", answer.Status)
	}
	var request seen
	launch.Must(t, json.NewDecoder(answer.Body).Decode(&request))
	return strings.Join(request.Header.Values("X-Auth-Roles"), ",")
}
