package logout

import (
	"fmt"
	"testing"
)

func TestQuotaRemembersHeavyUsersUntilTheirRecordsExpire(t *testing.T) {
	const limit, until = 10, 1_000_000
	var q Quota
	q.take("eve", limit+1, limit, until, 0)
	for user := range 2 * maxQuotaUsers {
		if !q.take(fmt.Sprint(user), 1, limit, until, 0) || len(q.users) > maxQuotaUsers {
			t.Fatalf("user %d is refused, or %d users are too many", user, len(q.users))
		}
	}
	if q.take("eve", 1, limit, 2*until, until) {
		t.Error("a user over the quota is admitted")
	}
	if !q.take("eve", 1, limit, 2*until, until*5/4) {
		t.Error("expired records still count")
	}
}
