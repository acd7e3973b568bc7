package drivers

import (
	"errors"
	"log/slog"
	"slices"

	"rescind/internal/engine"
	"rescind/internal/engine/transports"
	"rescind/internal/network/natsconn"
	"rescind/internal/replica"
	"rescind/internal/storage/sharedlog"
)

// stream is a shared log as an engine.Stream.
type stream struct{ *sharedlog.Log }

func (d jetStream) openStream(
	cfg engine.Config, natsURL string, k engine.StoreKeys, log *slog.Logger,
) (engine.Stream, error) {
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

func (stream) OutageKind(outage error) engine.ReasonKind {
	is := func(errs ...error) bool {
		return slices.ContainsFunc(errs, func(err error) bool { return errors.Is(outage, err) })
	}
	switch {
	case is(sharedlog.ErrFull):
		return engine.ReasonStoreFull
	case is(sharedlog.ErrReplaced, sharedlog.ErrLost):
		return engine.ReasonStoreLost
	case is(sharedlog.ErrDenied, sharedlog.ErrRefused, sharedlog.ErrTooOld, sharedlog.ErrOff, sharedlog.ErrQuota,
		sharedlog.ErrWrongStream, sharedlog.ErrMayNotSync):
		return engine.ReasonStoreUnfit
	}
	return engine.ReasonStoreAway
}
