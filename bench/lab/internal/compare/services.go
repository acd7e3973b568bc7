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

	signer *fixture.Signer
	client *appClient
	system *serviceSystem
	login  loginService
}

// Services puts the followers of a login service with PostgreSQL under load. It fails if a request passes at a follower
// after its logout has returned.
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

	if err := fixture.With("", func(f *fixture.Fixture) error { return b.run(ctx, f) }); err != nil {
		return err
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
	fs.IntVar(&b.requests, "requests", 10_000, "requests right after a logout, for each load")
	fs.IntVar(&b.rate, "rate", 500, "logouts a second at the peak; the other loads have half as many")
	fs.IntVar(&b.followers, "followers", 200, "followers in the trials with many of them")
	b.r.Quick(fs, "1,000 requests and 20 followers", func() {
		b.requests = 1000
		b.followers = 20
	})
	if err := b.r.Parse(fs, args); err != nil {
		return err
	}

	if min(b.requests, b.followers) < 1 || b.rate < 2 {
		return errors.New("use positive values, and a --rate of at least 2")
	}
	return nil
}

func (b *servicesBench) run(ctx context.Context, f *fixture.Fixture) (err error) {
	b.client = &appClient{signer: b.signer}
	b.client.http = http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: b.rate}, Timeout: time.Minute}
	defer b.client.http.CloseIdleConnections()

	if b.system, err = b.startFollowers(ctx, f); err != nil {
		return err
	}
	if err := b.measureLoads(ctx); err != nil {
		return err
	}
	return b.measureCrowd(ctx, f)
}
