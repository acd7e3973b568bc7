package onetime

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/testing/fixtures"
)

func serverIn(t *testing.T, domain string) *server.Server {
	t.Helper()
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, NoLog: true,
		JetStream: true, JetStreamDomain: domain, StoreDir: t.TempDir(),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	fixtures.Eventually(t, "the server", func() bool { return s.ReadyForConnections(time.Second) })
	return s
}

// TestBucketsStayWhereTheyAre checks that a claim from before Config.Domain had an effect still counts.
func TestBucketsStayWhereTheyAre(t *testing.T) {
	t.Parallel()
	url, expires := serverIn(t, "leaf").ClientURL(), rescind.MillisOf(time.Now().Add(time.Hour))
	use := rescind.Use{At: rescind.MillisOf(time.Now()), Node: 1}
	if out, err := claim(t, openStore(t, url, 2), digest(1), use, expires); err != nil || !out.Won {
		t.Fatalf("the first claim: %+v, %v", out, err)
	}
	after, err := Open(Config{
		Cluster: "test", URL: url, Domain: "hub", Buckets: 2, DangerouslyAssumeSync: true, Logger: quiet,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer after.Close()
	if out, err := claim(t, after, digest(1), use, expires); err != nil || out.Won {
		t.Errorf("the second claim: %+v, %v", out, err)
	}
}

// TestBucketIsAKeyValueBucket compares a new bucket with the one that released versions create.
func TestBucketIsAKeyValueBucket(t *testing.T) {
	t.Parallel()
	s := openStore(t, serverIn(t, "").ClientURL(), 1)
	if err := patiently(func() error { return s.Probe(t.Context()) }); err != nil {
		t.Fatal(err)
	}
	js, name := s.js.Load().API(), s.bucketName(0)
	configNow := func() jetstream.StreamConfig {
		stream, err := js.Stream(t.Context(), "KV_"+name)
		if err != nil {
			t.Fatal(err)
		}
		return stream.CachedInfo().Config
	}
	ours := configNow()
	if err := js.DeleteKeyValue(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	if err := s.Probe(t.Context()); !errors.Is(err, errDeleted) {
		t.Errorf("the probe of a deleted bucket returned %v", err)
	}
	if _, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{
		Bucket: name, Description: ours.Description, MaxValueSize: 1024, Storage: jetstream.FileStorage, Replicas: 1,
		LimitMarkerTTL: markerTTL, Metadata: map[string]string{spreadOver: "1"},
	}); err != nil {
		t.Fatal(err)
	}
	if released := configNow(); !reflect.DeepEqual(ours, released) {
		t.Errorf("a new bucket is\n%+v, and a released one\n%+v", ours, released)
	}
}

// TestLostAnswerMayHaveConsumed checks that a claim whose answer is lost does not report the token as unused.
func TestLostAnswerMayHaveConsumed(t *testing.T) {
	t.Parallel()
	s := openStore(t, serverIn(t, "").ClientURL(), 1)
	if err := patiently(func() error { return s.Probe(t.Context()) }); err != nil {
		t.Fatal(err)
	}
	silent := s.newBucket(s.bucketName(0))
	silent.NoAck = true
	if _, err := s.js.Load().API().UpdateStream(t.Context(), silent); err != nil {
		t.Fatal(err)
	}
	stream, err := s.js.Load().API().Stream(t.Context(), silent.Name)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { // The caller gives up once the claim is stored.
		defer cancel()
		fixtures.Poll(func() bool {
			_, err := stream.GetLastMsgForSubject(ctx, "$KV."+s.bucketName(0)+"."+digest(1).String())
			return err == nil
		})
	})
	_, err = s.Claim(ctx, digest(1), rescind.Use{At: 1}, in(time.Hour))
	if !errors.Is(err, rescind.ErrUndecided) || errors.Is(err, rescind.ErrNotConsumed) {
		t.Errorf("the claim returned %v", err)
	}
}
