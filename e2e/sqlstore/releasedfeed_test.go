package sqlstore

import (
	"context"
	"encoding/base64"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
)

// A parent of this source tree gets a released follower's key and Hello, and then probes. It must answer with the kinds
// of frames that the released parent has sent, which include those that grant a lease, and with no others.
func TestReleasedFollowerIsServed(t *testing.T) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.IsLast {
			return
		}
		feed := r.Feed(t)
		address := launch.FreeAddr(t)
		parent := program{}.with("RESCIND_GOSSIP_OFF=true", "RESCIND_FOLLOW_LISTEN="+address,
			"RESCIND_CLUSTER_KEY="+base64.StdEncoding.EncodeToString(recorded.Key),
		).start(t, sqltest.New(t, sqltest.Postgres))
		repeatUntilStored(t, parent.Suspend, "mallory")

		keys := must(stream.ParseKeys(feed.FollowerKey))(t)
		conn := must(must(stream.NewDialer([]string{address}, keys))(t).Dial(t.Context()))(t)
		ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
		context.AfterFunc(ctx, func() { conn.Close() })
		var probing sync.WaitGroup
		defer probing.Wait()
		defer cancel()

		hello := feed.Frames[0].Decoded(t).(*follow.Hello)
		must(0, conn.Send(hello))(t)
		known := feed.Kinds(true)
		for missing := feed.Kinds(true); len(missing) > 0; {
			frame, err := conn.Receive()
			if err != nil {
				t.Fatalf("the parent has not sent the kinds %v: %v", missing, err)
			}
			kind := follow.Append(nil, frame)[0]
			if !known[kind] {
				t.Fatalf("the parent sends %T, and the release does not", frame)
			}
			delete(missing, kind)

			switch frame := frame.(type) {
			case *follow.Welcome:
				if frame.Version != hello.Oldest {
					t.Errorf("the parent speaks version %d, want %d", frame.Version, hello.Oldest)
				}
			case *follow.Mark:
				if frame.Loaded {
					probing.Go(func() { keepProbing(ctx, conn) })
				}
			}
		}
	})
}

func keepProbing(ctx context.Context, conn *stream.Conn) {
	tick := time.Tick(250 * time.Millisecond)
	for n := uint64(1); conn.Send(&follow.Probe{N: n}) == nil; n++ {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}
