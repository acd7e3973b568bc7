package followers_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
)

func logoutsOnly(c *cluster.Config) { c.Followers.Limits = stream.Limits{} }

func scoped(scope rescind.Scope, id string) rescind.Key {
	return rescind.Key{Scope: scope, Issuer: "iss", ID: id}
}

// listStart names the record that ends all tokens up to its cutoff.
var listStart = rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.RetiredKeyIssuer, ID: "list start"}

// bystander returns a token that no logout in these tests means.
func bystander() rescind.Token {
	token := tokenOf("bystander")
	token.Subject, token.ClientID, token.KeyID = "bystander", "app", "k1"
	return token
}

func wantForbidden(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, rescind.ErrUnavailable) || !strings.Contains(err.Error(), "(follow.writes)") {
		t.Errorf("%s: got %v, want an error that names follow.writes", what, err)
	}
}

// wantOnlyLogouts tries at n each write that is more than a logout. None may have an effect there or at the member.
func wantOnlyLogouts(t *testing.T, n *follower.Node, member *cluster.Node) {
	t.Helper()
	for _, rev := range []rescind.Revocation{
		{Key: scoped(rescind.ScopeClientID, "app")},
		{Key: scoped(rescind.ScopeKID, "k1")},
		{Key: scoped(rescind.ScopeIss, "")},
		{Key: scoped(rescind.ScopeIss, ""), Withdraw: true},
		{Key: listStart},
	} {
		_, err := n.Revoke(rescind.AsAdministrator(t.Context()), rev, rescind.AckLocal)
		wantForbidden(t, rev.Scope.String(), err)
	}
	for _, node := range []checker{n, member} {
		if verdict := node.Check(bystander()); verdict != rescind.Valid {
			t.Errorf("after the refusals, a token is %v at the %T", verdict, node)
		}
	}
	if pending := n.Status().Pending; pending != 0 {
		t.Errorf("%d refused writes are pending", pending)
	}
}

func TestFollowersMayOnlyLogOut(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) (member *cluster.Node, parent string){
		"a member": func(t *testing.T) (*cluster.Node, string) {
			member := loneMember(t, logoutsOnly)
			return member, member.FollowAddr()
		},
		"a member behind a relay": func(t *testing.T) (*cluster.Node, string) {
			member := loneMember(t, logoutsOnly)
			return member, open(t, asRelay, member.FollowAddr()).FollowAddr()
		},
		"a relay": func(t *testing.T) (*cluster.Node, string) {
			member := loneMember(t, nil)
			restricted := func(c *follower.Config) {
				asRelay(c)
				c.Limits = stream.Limits{}
			}
			return member, open(t, restricted, member.FollowAddr()).FollowAddr()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := patient(t)
			member, parent := start(t)
			way := balancer(t, parent)
			n := open(t, nil, way.Addr())

			for _, scope := range []rescind.Scope{rescind.ScopeJTI, rescind.ScopeSID, rescind.ScopeSub} {
				must(n.Revoke(ctx, rescind.Revocation{Key: scoped(scope, scope.String())}, rescind.AckLocal))
			}
			for _, token := range []rescind.Token{{ID: "jti"}, {Session: "sid"}, {Subject: "sub"}} {
				token.Issuer = "iss"
				if verdict := member.Check(token); verdict != rescind.Revoked {
					t.Errorf("after its logout, %+v is %v at the member", token, verdict)
				}
			}
			if err := n.Consume(ctx, tokenOf("once"), rescind.Available); err != nil {
				t.Errorf("the use of a one-time token: %v", err)
			}

			must(member.Suspend(ctx, rescind.Suspension{Issuer: "iss", Subject: "banned"}, rescind.AckLocal))
			_, err := n.Reinstate(ctx, rescind.Reinstatement{Issuer: "iss", Subject: "banned"}, rescind.AckLocal)
			wantForbidden(t, "a reinstatement", err)
			fixtures.Eventually(t, "the ban stays", func() bool {
				_, isSuspended := n.SuspendedUntil("iss", "banned")
				return isSuspended
			})
			_, err = n.Suspend(ctx, rescind.Suspension{Issuer: "iss", Subject: "bystander"}, rescind.AckLocal)
			wantForbidden(t, "a suspension", err)

			wantRefusedOnTheWire(t, parent, member)
			wantOnlyLogouts(t, n, member)

			way.Break()
			fixtures.Eventually(t, "the follower is cut off", func() bool { return n.Status().Trouble != "" })
			wantOnlyLogouts(t, n, member)
		})
	}
}

// wantRefusedOnTheWire plays a follower that sends its writes without asking.
func wantRefusedOnTheWire(t *testing.T, parent string, member *cluster.Node) {
	t.Helper()
	dialer := must(stream.NewDialer([]string{parent}, stream.DeriveKeys(secret, "rescind")))
	conn := must(dialer.Dial(t.Context()))
	defer conn.Close()
	send := func(f follow.Frame) {
		if err := conn.Send(f); err != nil {
			t.Fatal(err)
		}
	}
	send(&follow.Hello{Newest: follow.Version, Oldest: 1, Instance: 7, Name: "old"})
	send(&follow.Probe{N: 1})
	receive[*follow.Echo](conn)

	now := rescind.MillisOf(time.Now())
	record := func(key rescind.Key, cutoff rescind.Millis) rescind.Record {
		return rescind.Record{Digest: member.Digest(key), IssuedBefore: cutoff, ExpiresAt: now.Add(time.Hour)}
	}
	use := func(key rescind.Key, session rescind.Record) follow.Frame {
		return &follow.Use{
			Digests:   []rescind.Digest{member.Digest(key)},
			Session:   session,
			ExpiresAt: now.Add(time.Hour),
			Mode:      rescind.Available,
			Wait:      patience,
		}
	}
	write := func(r rescind.Record) follow.Frame { return &follow.Write{Record: r, Wait: patience} }
	user := scoped(rescind.ScopeSub, "bystander")
	issuer := record(scoped(rescind.ScopeIss, ""), now)
	for what, f := range map[string]follow.Frame{
		"an issuer":                  write(issuer),
		"a user for ever":            write(record(user, rescind.Ever)),
		"a user's later logins":      write(record(user, now.Add(10*time.Minute))),
		"the list's start":           write(record(listStart, now)),
		"the list's start, as a use": use(listStart, rescind.Record{}),
		"an issuer, as a session":    use(scoped(rescind.ScopeJTI, "twice"), issuer),
	} {
		send(f)
		wantForbidden(t, what, receive[*follow.Receipt](conn).Err())
	}
}

func receive[F follow.Frame](conn *stream.Conn) F {
	for {
		if f, ok := must(conn.Receive()).(F); ok {
			return f
		}
	}
}

// The first parent may turn out to accept only logouts.
func TestNoIssuerIsRevokedBeforeTheFirstParent(t *testing.T) {
	t.Parallel()
	way := balancer(t, "")
	n := must(follower.Start(follower.Config{
		Parents: []string{way.Addr()}, Key: stream.DeriveKeys(secret, "rescind").FollowerText(), Logger: quiet,
	}))
	defer n.Close()
	rev := rescind.Revocation{Key: scoped(rescind.ScopeIss, "")}
	if _, err := n.Revoke(impatient(t), rev, rescind.AckLocal); !errors.Is(err, rescind.ErrNotReady) {
		t.Errorf("got %v, want %v", err, rescind.ErrNotReady)
	}
	if verdict := n.Check(bystander()); verdict != rescind.Unknown {
		t.Errorf("the failed call has made a token %v", verdict)
	}

	redirect(way, single(t, t.TempDir(), day))
	<-n.Ready()
	must(n.Revoke(patient(t), rev, rescind.AckLocal))
}
