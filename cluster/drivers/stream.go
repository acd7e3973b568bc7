package drivers

import (
	"errors"
	"log/slog"
	"slices"

	"rescind/cluster"
	"rescind/cluster/transports"
	"rescind/internal/network/natsconn"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sharedlog"
)

// stream is a shared log as a durable.Stream.
type stream struct{ *sharedlog.Log }

func (d jetStream) openStream(
	cfg cluster.Config, natsURL string, k durable.StoreKeys, log *slog.Logger,
) (durable.Stream, error) {
	c := cfg.SharedLog
	shared, err := sharedlog.Open(sharedlog.Config{
		Cluster: cfg.Cluster, URL: natsURL, Login: transports.NATSLogin(cfg.NATS, d.template),
		Stream: c.Stream, Domain: c.Domain, Replicas: c.Replicas, MaxBytes: c.MaxBytes,
		SyncingServer: natsconn.SyncingServer, DangerouslyAssumeSync: c.DangerouslyAssumeSync,
		KeyCheck: k.Check, LegacyKeyCheck: k.LegacyCheck,
		Keys: k.Sealers, Current: k.Ring.Current, Retired: k.Ring.Retired, Steady: replica.SteadyClock, Logger: log,
	})
	if err != nil {
		return nil, err
	}
	return stream{Log: shared}, nil
}

func (stream) OutageKind(outage error) durable.OutageKind {
	is := func(errs ...error) bool {
		return slices.ContainsFunc(errs, func(err error) bool { return errors.Is(outage, err) })
	}
	switch {
	case is(sharedlog.ErrFull):
		return durable.OutageFull
	case is(sharedlog.ErrReplaced, sharedlog.ErrLost):
		return durable.OutageLost
	case is(sharedlog.ErrDenied, sharedlog.ErrRefused, sharedlog.ErrTooOld, sharedlog.ErrOff, sharedlog.ErrQuota,
		sharedlog.ErrWrongStream, sharedlog.ErrMayNotSync):
		return durable.OutageMisconfigured
	}
	return durable.OutageAway
}
