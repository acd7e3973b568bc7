package followers_test

import (
	"slices"
	"testing"

	"rescind"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/testing/fixtures"
)

// A follower resumes at another member where it stopped, and gets no second snapshot.
func TestFollowerGoesOnAtAnotherMember(t *testing.T) {
	t.Parallel()
	nodes, parents := members(t, 3)
	for _, n := range nodes {
		if _, err := n.Revoke(patient(t), revocation(n.Status().Name), rescind.AckAll); err != nil {
			t.Fatal(err)
		}
	}
	var held follow.Vector
	greet := func(parent string) (*stream.Conn, *follow.Welcome) {
		t.Helper()
		d, err := stream.NewDialer([]string{parent}, stream.DeriveKeys(secret, "rescind"))
		if err != nil {
			t.Fatal(err)
		}
		c, err := d.Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Send(&follow.Hello{
			Newest: follow.Version, Oldest: follow.Version, Instance: 7, Vector: held,
		}); err != nil {
			t.Fatal(err)
		}
		f, err := c.Receive()
		if _, ok := f.(*follow.Cluster); ok {
			f, err = c.Receive()
		}
		w, ok := f.(*follow.Welcome)
		if !ok {
			t.Fatalf("%#v, %v", f, err)
		}
		return c, w
	}
	fixtures.Eventually(t, "each member goes on where the follower was", func() bool {
		held = nil
		c, _ := greet(parents[0])
		for held == nil {
			f, err := c.Receive()
			if err != nil {
				t.Fatal(err)
			}
			if m, ok := f.(*follow.Mark); ok {
				held = m.Held
			}
		}
		c.Close()
		return !slices.ContainsFunc(parents, func(p string) bool {
			c, w := greet(p)
			c.Close()
			return !w.Resumed
		})
	})
}
