package main

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cmd/node/config"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/httpapi"
	"rescind/httpapi/ssf"
	"rescind/internal/keys"
	"rescind/internal/telemetry"
	"rescind/internal/userfile"
)

// revocations is what a process serves: those of a member, or of a follower.
type revocations interface {
	httpapi.Node
	ssf.Node
	Ready() <-chan struct{}
	Failed() <-chan struct{}
	Err() error
	SetPolicy(cluster.Policy) error
	SetTransportKeys([][]byte) error
	GossipAddr() string
	Shutdown(context.Context) error
	Close() error
}

// following is a follower as the servers see a node. The API answers 501 for what only
// members can do, such as a restore.
type following struct {
	*follower.Node
	cluster string
	started time.Time
}

// followerConfig is the follower that cfg describes.
func followerConfig(cfg *config.Config, log *slog.Logger) (follower.Config, error) {
	key, err := followKey(cfg)
	return follower.Config{
		Parents: cfg.Follow.Parents, Key: key, Listen: cfg.Follow.Listen, Limits: limitsOf(cfg.Follow),
		Name: cfg.Node.Name, MaxLifetime: cfg.OwnMaxLifetime(),
		Policy: followPolicy(policyOf(cfg, memory{})), Logger: log,
	}, err
}

// startFollowing follows the members that cfg names.
func startFollowing(cfg *config.Config, log *slog.Logger) (*following, error) {
	own, err := followerConfig(cfg, log)
	if err != nil {
		return nil, err
	}
	for _, warning := range cfg.Inapplicable() {
		log.Warn(warning)
	}
	n, err := follower.Start(own)
	if err != nil {
		return nil, err
	}
	return &following{Node: n, cluster: cfg.Cluster.Name, started: time.Now()}, nil
}

// limitsOf returns what followers of this node may take, be it a member or a relay.
func limitsOf(f config.Follow) stream.Limits {
	return stream.Limits{
		Max:             f.Max,
		Snapshots:       f.Snapshots,
		MaxAge:          f.MaxAge,
		ReadOnly:        f.Writes == "refuse",
		WritesPerSecond: f.WritesPerSecond,
	}
}

// followKey returns the key of follow.key-file, or one derived from the cluster's.
func followKey(cfg *config.Config) (string, error) {
	if cfg.Follow.KeyFile != "" {
		b, err := userfile.ReadText(cfg.Follow.KeyFile, userfile.MaxBytes)
		if err != nil {
			return "", fmt.Errorf("follow.key-file: %w", userfile.Redact(err))
		}
		return string(b), nil
	}
	key, err := cfg.ClusterKey()
	if err != nil {
		return "", err
	}
	return stream.DeriveKeys(keys.Secret(key), cfg.Cluster.Name).RelayText(), nil
}

func followPolicy(p cluster.Policy) follower.Policy {
	return follower.Policy{
		RejectStale: p.RejectStale, MaxStaleness: p.MaxStaleness, VersionWait: p.VersionWait, Ack: p.Ack,
	}
}

// SetPolicy takes over what concerns a follower.
func (f *following) SetPolicy(p cluster.Policy) error { return f.Node.SetPolicy(followPolicy(p)) }

// SetTransportKeys does nothing: they seal what members tell each other.
func (*following) SetTransportKeys([][]byte) error { return nil }

// Failed is never closed: there is no disk that could fail.
func (*following) Failed() <-chan struct{} { return nil }

func (*following) Err() error { return nil }

func (*following) GossipAddr() string { return "" }

func (f *following) Shutdown(context.Context) error { return f.Close() }

// Watch tells of revocations as a member does.
func (f *following) Watch(ctx context.Context) iter.Seq[cluster.Event] {
	events := f.Node.Watch(ctx)
	return func(yield func(cluster.Event) bool) {
		for e := range events {
			told := cluster.Event{Kind: cluster.EventRevoked, At: e.At, Record: e.Record, Here: e.Here, Lost: e.Lost}
			if e.Decision != (rescind.Decision{}) {
				told.Kind, told.Decision = cluster.EventDecided, e.Decision
			}
			if e.Ended != nil {
				told.Kind, told.Cause = cluster.EventEnded, e.Ended
			}
			if !yield(told) {
				return
			}
		}
	}
}

// Status is that of a node whose members are those of its parent.
func (f *following) Status() cluster.Status {
	s := f.Node.Status()
	status := cluster.Status{
		Cluster: f.cluster, Name: s.Name, Uptime: time.Since(f.started), Ready: s.Ready,
		Identity: s.Identity, Max: s.MaxRevocations,
		Staleness: cluster.Staleness{Known: s.Known, Bound: s.Staleness},
		Follows:   &cluster.Following{Parent: s.Parent, State: s.State, Relays: s.Relays, Members: s.Members},
		Followers: s.Followers, Filter: s.Filter, Revocations: s.Revocations,
		Counters: cluster.Counters{Healed: s.Healed, Unsound: s.Unsound},
	}
	status.Follows.Pending = s.Pending
	if len(s.NotEnforcing) > 0 {
		status.NotEnforcing = &cluster.NotEnforcing{Followers: s.NotEnforcing}
	}
	for _, n := range s.Revocations {
		status.Total += n
	}
	switch {
	case s.ClockOff != 0:
		status.Reasons = append(status.Reasons, cluster.Reason{
			Kind: cluster.ReasonClockOff,
			Text: fmt.Sprintf("this machine's clock is %v off from the clock of %s, and the limit is %v; synchronize the "+
				"clocks",
				telemetry.FormatDuration(s.ClockOff.Abs()), s.Parent, rescind.MaxClockSkew),
		})
	case s.Orphaned:
		status.Reasons = append(status.Reasons, cluster.Reason{
			Kind: cluster.ReasonOtherCluster,
			Text: fmt.Sprintf("not connected to any parent: %s; if all members were rebuilt empty, this follower holds "+
				"the last copy of %d revocations: save them with 'rescind backup'",
				s.OtherCluster, status.Total),
		})
	case s.Trouble != "":
		status.Reasons = append(
			status.Reasons,
			cluster.Reason{Kind: cluster.ReasonNoParent, Text: "not connected to any parent: " + s.Trouble},
		)
	case !s.Ready:
		status.Reasons = append(
			status.Reasons,
			cluster.Reason{
				Kind: cluster.ReasonLoading,
				Text: strings.TrimSpace("loading revocations from " + s.Parent),
			},
		)
	}
	status.Reasons = append(status.Reasons, conflictsOf(s)...)
	if s.Pending > 0 {
		status.Reasons = append(status.Reasons, pendingReason(s))
	}
	return status
}

// pendingReason describes the revocations that a follower could not hand to a member.
func pendingReason(s follower.Status) cluster.Reason {
	text := fmt.Sprintf("%d revocations are in effect only at this follower", s.Pending)
	if s.Pending == 1 {
		text = "1 revocation is in effect only at this follower"
	}
	if s.Refusal != "" {
		text += "; the parent's latest refusal: " + s.Refusal
	}
	return cluster.Reason{Kind: cluster.ReasonWritesPending, Text: text}
}

// conflictsOf reports the conflicts that do not keep a follower from following.
func conflictsOf(s follower.Status) (reasons []cluster.Reason) {
	if s.OtherCluster != "" && !s.Orphaned {
		reasons = append(reasons,
			cluster.Reason{Kind: cluster.ReasonMixedParents, Text: "a parent was refused: " + s.OtherCluster})
	}
	if s.LifetimeConflict != "" {
		reasons = append(reasons, cluster.Reason{Kind: cluster.ReasonLifetime, Text: s.LifetimeConflict})
	}
	return reasons
}
