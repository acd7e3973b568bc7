package compare

import (
	"slices"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
)

// A slow disk hides from any time whether a replica reaches its database directly.
func TestAReplicaKnowsItsDatabaseOnlyByTheDistantAddress(t *testing.T) {
	const server = "127.0.0.1:1" // The test makes no connection.

	err := fixture.Network{RoundTrip: time.Millisecond}.With(func(f *fixture.Fixture) error {
		distant, err := f.Distant(server)
		if err != nil {
			return err
		}
		shared := sharedVariables(postgresURL(server))
		args, err := databaseArgs(f, rescindList, shared, server, true)
		if err != nil {
			return err
		}
		if got := fixture.LookUpVariable(args, databaseVariable); got != postgresURL(distant) || distant == server {
			t.Errorf("the replica gets %s, want the distant address %s", got, distant)
		}
		if !slices.Contains(shared, databaseVariable+"="+postgresURL(server)) {
			t.Error("the bench has lost its own, direct way to the database")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
