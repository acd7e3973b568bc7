package sqlstore

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"rescind/internal/logout"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

func TestGuardsAnswersNameNoReplicaAndNoDatabaseError(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		pool := poolOf(t, d.URL())
		onLoopback := "RESCIND_GOSSIP_BIND=127.0.0.1:0"
		g, log, err := openGuard(t, pool, onLoopback)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := openGuard(t, poolOf(t, d.URL()), onLoopback); err != nil {
			t.Fatal(err)
		}
		logOutAt := func(target, id string) *httptest.ResponseRecorder {
			request := httptest.NewRequest(http.MethodPost, target, nil)
			request.Header.Set("Authorization", "Bearer "+mint(t, id))
			answer := httptest.NewRecorder()
			g.Logout(answer, request)
			return answer
		}

		var receipt logout.Receipt
		fixtures.Eventually(t, "the other replica acknowledges a logout", func() bool {
			answer := logOutAt("/logout", "phone")
			return json.Unmarshal(answer.Body.Bytes(), &receipt) == nil && len(receipt.Acknowledged) > 0
		})
		if name := receipt.Acknowledged[0].Node; name != "replica-1" {
			t.Errorf("the receipt names the replica %q", name)
		}

		pool.Close()
		var answer *httptest.ResponseRecorder
		fixtures.Eventually(t, "the connection that the replica keeps closes too", func() bool {
			answer = logOutAt("/logout", rand.Text())
			return answer.Code != http.StatusOK
		})
		internals := regexp.MustCompile(`sql|database|follow|node|127\.`)
		if answer.Code != http.StatusServiceUnavailable || internals.MatchString(answer.Body.String()) {
			t.Errorf("without the database, a logout gets %d %s", answer.Code, answer.Body)
		}
		if !strings.Contains(log.String(), "refused a request") {
			t.Errorf("the log lacks the cause: %s", log)
		}
	})
}
