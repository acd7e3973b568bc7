package drivers

import (
	"context"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/transports"
	"rescind/internal/network/natsconn"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/onetime"
)

// buckets is a store of one-time tokens as a durable.Buckets.
type buckets struct{ *onetime.Store }

func (d jetStream) openBuckets(cfg cluster.Config, o durable.BucketOptions) (durable.Buckets, error) {
	c := cfg.OneTime
	domain := c.Domain
	if domain == "" && cfg.SharedLog != nil {
		domain = cfg.SharedLog.Domain
	}
	store, err := onetime.Open(onetime.Config{
		Cluster: cfg.Cluster, URL: o.NATSURL, Login: transports.NATSLogin(cfg.NATS, d.template),
		Domain: domain, Buckets: c.Buckets, Replicas: c.Replicas,
		SyncingServer: natsconn.SyncingServer, DangerouslyAssumeSync: c.DangerouslyAssumeSync,
		KeyCheck: o.KeyCheck, Now: cfg.Now, Logger: o.Logger, Knows: o.Knows,
	})
	if err != nil {
		return nil, err
	}
	return buckets{Store: store}, nil
}

func (b buckets) ClaimUse(
	ctx context.Context, d rescind.Digest, use rescind.Use, expires rescind.Millis,
) (hasWon bool, winner rescind.Use, err error) {
	outcome, err := b.Claim(ctx, d, use, expires)
	return outcome.Won, outcome.Use, err
}

func (buckets) NeedsOperator(err error) bool { return onetime.NeedsOperator(err) }
