package compare

// This file has lab services, in which one service logs users out and several others verify its tokens.

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

// servicesBench is one run of lab services.
type servicesBench struct {
	r         *report.Result
	requests  int
	rate      int
	followers int
	records   int
	bans      int
	idle      time.Duration

	signer  *fixture.Signer
	client  *appClient
	systems []*serviceSystem
	login   loginService // This is the login service of the system Rescind.
}

// Services measures followers of a login service with PostgreSQL, beside a Redis look-up and a NATS KV watch. It fails
// if a request passes at a follower after its logout has returned.
func Services(ctx context.Context, args []string, r *report.Result) (err error) {
	b := new(servicesBench)
	b.r = r
	if err := b.parse(args); err != nil {
		return err
	}
	r.Title = "Several services that verify one service's tokens"
	if b.signer, err = fixture.NewSigner("HS256"); err != nil {
		return err
	}

	for _, trial := range []func(context.Context, *fixture.Fixture) error{b.compare, b.measureFollowers} {
		if err := fixture.With("", func(f *fixture.Fixture) error { return trial(ctx, f) }); err != nil {
			return err
		}
	}

	for _, load := range slices.Concat(b.loads(), b.crowdLoads()) {
		if passed := r.Figures["services.rescind."+load.key+".passed"]; passed > 0 {
			return fmt.Errorf("%v requests passed at a follower after their logout (%s)", passed, load.name)
		}
	}
	return nil
}

func (b *servicesBench) parse(args []string) error {
	fs := flag.NewFlagSet("services", flag.ContinueOnError)
	fs.IntVar(&b.requests, "requests", 10_000, "requests right after a logout, for each system and load")
	fs.IntVar(&b.rate, "rate", 500, "logouts a second at the peak; the other loads have half as many")
	fs.IntVar(&b.followers, "followers", 200, "followers in the trials with many of them")
	fs.IntVar(&b.records, "records", 1_000_000, "revocations at a reconnect, which is also measured with a tenth of them")
	fs.IntVar(&b.bans, "bans", 1000, "users who are banned one after the other")
	fs.DurationVar(&b.idle, "idle", 10*time.Second, "how long idle followers are watched")
	b.r.Quick(fs, "1,000 requests, 100 bans, 20 followers and 20,000 records", func() {
		b.requests = 1000
		b.bans = 100
		b.followers = 20
		b.records = 20_000
		b.idle = 2 * time.Second
	})
	if err := b.r.Parse(fs, args); err != nil {
		return err
	}

	hasCounts := min(b.requests, b.followers, b.records, b.bans) > 0
	if !hasCounts || b.rate < 2 || b.idle <= 0 {
		return errors.New("use positive values, and a --rate of at least 2")
	}
	return nil
}

// compare runs the trials in which all systems take part.
func (b *servicesBench) compare(ctx context.Context, f *fixture.Fixture) error {
	b.client = &appClient{signer: b.signer}
	b.client.http = http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: b.rate}, Timeout: time.Minute}
	defer b.client.http.CloseIdleConnections()

	starts := []startServices{b.startFollowers, b.startLookUps, b.startSyncedLookUps, b.startWatchers}
	for _, start := range starts {
		s, err := start(ctx, f)
		if err != nil {
			return err
		}
		b.systems = append(b.systems, s)
	}
	if err := b.compareNextRequests(ctx); err != nil {
		return err
	}

	// Each of these trials adds nodes, which stop before the next one.
	for _, trial := range []func(context.Context, *fixture.Fixture) error{b.compareBans, b.measureCrowd} {
		if err := fixture.With("", func(f *fixture.Fixture) error { return trial(ctx, f) }); err != nil {
			return err
		}
	}
	return nil
}

func (b *servicesBench) system(key string) *serviceSystem {
	return b.systems[slices.IndexFunc(b.systems, func(s *serviceSystem) bool { return s.key == key })]
}
