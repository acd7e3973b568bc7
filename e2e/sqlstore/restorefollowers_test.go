package sqlstore

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow/stream"
	"rescind/internal/base/defaults"
	"rescind/internal/protocol/keys"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// openParentWithStoredKey starts a login service that was given no key, and derives its followers' key.
func openParentWithStoredKey(t *testing.T, d *sqltest.Database) (p parent) {
	a := gossiping.with("RESCIND_FOLLOW_LISTEN=127.0.0.1:0").start(t, d)
	p.replica = replica{Node: a.Node().(*cluster.Node), log: a.log}
	key, _ := keys.Decode(admin(t, d, storedKey))
	p.key = stream.DeriveKeys(key, defaults.Cluster).FollowerText()
	return p
}

// backUp dumps from. The result restores that dump into a database, with the manual's command for running replicas.
func backUp(t *testing.T, from *sqltest.Database) (restore func(into *sqltest.Database)) {
	dir := t.TempDir()
	run := func(d *sqltest.Database, script string) error {
		if d.Server.Kind == sqltest.MariaDB {
			_, err := d.Server.Shell("root", dir, strings.ReplaceAll(script, " app ", " "+d.Name+" "))
			return err
		}
		command := exec.Command("sh", "-c", script)
		command.Dir = dir
		command.Env = append(os.Environ(), "DATABASE_URL="+d.URL())
		if programs := os.Getenv("SQLTEST_POSTGRES"); programs != "" { // pg_dump refuses a server newer than itself.
			command.Env = append(command.Env, "PATH="+programs+":"+os.Getenv("PATH"))
		}
		command.Stderr = t.Output()
		return command.Run()
	}

	dumping := "mysqldump app > app.sql"
	restoring := readRestoreCommands(t).whileRunning
	if from.Server.Kind == sqltest.Postgres {
		dumping = `pg_dump -Fc "$DATABASE_URL" > app.dump`
		restoring = regexp.MustCompile(`pg_restore .* app\.dump`).FindString(fixtures.ReadText(t, restorePage))
	}
	must(from, run(from, dumping))(t)
	return func(into *sqltest.Database) {
		// The page says to repeat a restore that has met a replica's row.
		fixtures.Eventually(t, "the restore succeeds", func() bool { return run(into, restoring) == nil })
	}
}

func TestFollowersNeedNothingAfterARestore(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		p := openParentWithStoredKey(t, d)
		f := p.follower(t)
		restore := backUp(t, d)
		f.wantEnforced(t, p.replica, "lost")

		restore(d)
		fixtures.Eventually(t, "the write-back", func() bool { return strings.Contains(p.log.String(), "records again") })
		f.wantEnforced(t, p.replica, "later")

		p.Close()
		next := openParentWithStoredKey(t, d)
		f.link.Lead(next.FollowAddr())
		f.wantEnforced(t, next.replica, "last")
		for _, node := range []*provenFollower{f, next.follower(t)} {
			if verdict := node.Check(tokenOf("lost1")); verdict != rescind.Revoked {
				t.Errorf("the logout that the backup lacked is %v", verdict)
			}
		}
	})
}

// The application has come up on an empty database, and then the backup is restored while users log out.
func TestFollowersNeedTheKeyOfARestoredList(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		original := sqltest.New(t, d.Server.Kind)
		first := openParentWithStoredKey(t, original)
		first.revoke(t, "ended")
		first.Close()
		restore := backUp(t, original)

		p := openParentWithStoredKey(t, d)
		outdated := p.follower(t)
		stopWriting := keepLoggingOut(t, p.replica)
		restore(d)
		fixtures.Eventually(t, "advice", func() bool { return strings.Contains(p.log.String(), "Restart it") })
		stopWriting()
		p.Close()

		restarted := openParentWithStoredKey(t, d) // This fails if a row of the former list has landed in the log.
		outdated.link.Lead(restarted.FollowAddr())
		fixtures.Eventually(t, "the end of the promise", func() bool { return outdated.Promise() != nil })
		if restarted.key != first.key {
			t.Error("the followers' key is not that of the backup")
		}

		renewed := restarted.follower(t)
		renewed.wantEnforced(t, restarted.replica, "later")
		if verdict := renewed.Check(tokenOf("ended")); verdict != rescind.Revoked || outdated.Promise() == nil {
			t.Errorf("the backup's logout is %v, and the follower with the former key says %v", verdict, outdated.Promise())
		}
	})
}

// tryImport is tryRevoke for a row of an import, which does not wait for the other replicas.
func (r replica) tryImport(ctx context.Context, id string) (rescind.Receipt, error) {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "app", ID: id}
	return r.Revoke(ctx, rescind.Revocation{Key: key, Purpose: nodeapi.ForImport}, rescind.AckDefault)
}

// keepLoggingOut writes to the log as fast as it can, until the result is called.
func keepLoggingOut(t *testing.T, r replica) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		pace := time.Tick(time.Millisecond)
		for ctx.Err() == nil {
			_, _ = r.tryImport(ctx, (<-pace).String()) // The logouts fail from the restore on.
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
