package natsconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Errors that say why the servers cannot hold a stream. They last until an operator changes something.
var (
	// ErrDenied means that the NATS user lacks a permission. The error's text names the subject.
	ErrDenied = errors.New("permissions are missing")

	// ErrRefused means that the server and this node do not accept each other's credentials.
	ErrRefused = errors.New("no connection to NATS")

	// ErrTooOld means that the server lacks features that the stream needs.
	ErrTooOld = errors.New("the NATS server is too old")

	// ErrOff means that no JetStream answers for this account and domain.
	ErrOff = errors.New("JetStream is off")

	// ErrQuota means that a limit of the account or the server is reached. The error's text names the limit.
	ErrQuota = errors.New("a limit of the NATS account or server is reached")
)

// The codes of JetStream's errors that nats.go has no names for.
const (
	CodeAccountResources jetstream.ErrorCode = 10002
	codeNoPeers          jetstream.ErrorCode = 10005
	codeServerResources  jetstream.ErrorCode = 10023
	CodeConsumers        jetstream.ErrorCode = 10026
	codeStreams          jetstream.ErrorCode = 10027
	codeStorage          jetstream.ErrorCode = 10047
	codeReplicas         jetstream.ErrorCode = 10074
	CodeStoreFailed      jetstream.ErrorCode = 10077
	codeSizeRequired     jetstream.ErrorCode = 10113
	CodeNoTier           jetstream.ErrorCode = 10120
	codeStreamBytes      jetstream.ErrorCode = 10122
)

// Code returns the code of the JetStream error in err, or 0 if JetStream did not answer with an error.
func Code(err error) jetstream.ErrorCode {
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		return api.ErrorCode
	}
	return 0
}

// Settings names the settings that an error advises the operator to change.
type Settings struct {
	Replicas string // sets the number of replicas
	Size     string // sets how much storage is reserved
}

// JetStream is the JetStream API of one domain, reached over a Link.
type JetStream struct {
	link     *Link
	domain   string
	settings Settings

	mu  sync.Mutex // mu guards api.
	api jetstream.JetStream
}

// JetStream returns the API of a domain. The empty domain is that of the connected server. It does no I/O.
func (l *Link) JetStream(domain string, settings Settings) (*JetStream, error) {
	api, err := newAPI(l.Conn(), domain)
	return &JetStream{link: l, domain: domain, settings: settings, api: api}, err
}

// Explain returns why a request under the context of an Attempt failed, as one of this package's errors if one fits.
func (js *JetStream) Explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if down := js.link.Down(); down != nil {
		return down
	}
	err = Cause(ctx, err)
	if deaf := js.link.deaf.Load(); deaf != nil && errors.Is(err, context.DeadlineExceeded) {
		err = deaf
	}
	_, denied := errors.AsType[*DeniedError](err)
	switch {
	case errors.Is(err, ErrDenied), errors.Is(err, ErrOff), errors.Is(err, ErrQuota):
		return err // already explained
	case denied:
		return fmt.Errorf("%w: %w", ErrDenied, err)
	case errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount):
		return fmt.Errorf("%w for the account of this node's NATS user; enable it there", ErrOff)
	case errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, nats.ErrNoResponders):
		where := js.link.Conn().ConnectedServerName()
		if js.domain != "" {
			where += ", in the domain " + js.domain
		}
		return fmt.Errorf("%w at the NATS server %s; enable it (jetstream {}), or set store.domain if it is in a "+
			"domain behind a leaf node "+
			"(in Go: Domain of cluster.Config.SharedLog or OneTime) (%w)", ErrOff, where, err)
	}
	if advice := js.advice(Code(err)); advice != "" {
		return fmt.Errorf("%w: %s (%w)", ErrQuota, advice, err)
	}
	return err
}

// advice names the limit behind an error code, or returns "" if the code is not about a limit.
func (js *JetStream) advice(code jetstream.ErrorCode) string {
	switch code {
	case CodeAccountResources:
		return "the account's storage is full; raise its max_file"
	case codeStorage, codeServerResources:
		return "raise the account's max_file or the server's max_file_store, or lower " + js.settings.Size
	case codeStreamBytes:
		return "raise the account's disk_max_stream_bytes, or lower " + js.settings.Size
	case codeSizeRequired:
		return "the account has max_bytes_required; allow this node to publish to $JS.API.INFO, so that it can pick a size"
	case codeStreams:
		return "raise the account's max_streams"
	case CodeConsumers:
		return "each node needs one consumer; raise max_consumers of the account or the stream"
	case CodeNoTier:
		return "the account has no tier for this number of replicas; add the tier, or change " + js.settings.Replicas
	case codeNoPeers, codeReplicas:
		return "too few JetStream servers are up and have free storage; add servers or storage, or lower " +
			js.settings.Replicas + " or " + js.settings.Size
	}
	return ""
}

// Quota is what an account allows for a new stream.
type Quota struct {
	SizeRequired bool  // the stream must have MaxBytes
	Largest      int64 // the limit on MaxBytes of one stream; negative if there is none
	Free         int64 // the sum of MaxBytes that the account can still reserve; negative if there is no limit
}

// quotaOf applies the rules of nats-server: a tier counts a stream's bytes once, and an account without tiers counts
// them once for each replica.
func quotaOf(account *jetstream.AccountInfo, replicas int) Quota {
	tier, copies := account.Tier, int64(max(replicas, 1))
	if len(account.Tiers) > 0 {
		var found bool
		if tier, found = account.Tiers[fmt.Sprint("R", copies)]; !found {
			return Quota{Largest: -1, Free: -1} // the server refuses the stream with CodeNoTier
		}
		copies = 1
	}
	q := Quota{SizeRequired: tier.Limits.MaxBytesRequired, Largest: cmp.Or(tier.Limits.StoreMaxStreamBytes, -1), Free: -1}
	if tier.Limits.MaxStore >= 0 {
		q.Free = max(tier.Limits.MaxStore-int64(tier.ReservedStore), 0) / copies
	}
	return q
}

// Create creates the stream that config describes, with the MaxBytes that size returns. If another node is faster,
// Create returns that node's stream. ctx is the context of an Attempt.
//
// Only the server decides whether a stream fits the account. config should leave Duplicates at zero: the server then
// picks two minutes or its own shorter duplicate_window, whereas it refuses an explicit value above that limit.
func (js *JetStream) Create(
	ctx context.Context, config jetstream.StreamConfig, size func(Quota) int64,
) (s jetstream.Stream, created bool, err error) {
	quota, err := js.quota(ctx, config.Replicas)
	if err != nil {
		return nil, false, err
	}
	config.MaxBytes = size(quota)
	if s, err = js.API().CreateStream(ctx, config); err == nil {
		return s, true, nil
	}
	if Code(err) != 0 { // the other node's stream may also have taken the last of a quota
		if s, err := js.API().Stream(ctx, config.Name); err == nil {
			return s, false, nil
		}
	}
	if Code(err) == codeStorage && quota.Free >= 0 {
		err = fmt.Errorf("the stream needs %d bytes, and the account has %d left: %w", config.MaxBytes, quota.Free, err)
	}
	return nil, false, js.Explain(ctx, err)
}

// quota asks for the account's limits. A user who may not ask gets a Quota without limits.
func (js *JetStream) quota(ctx context.Context, replicas int) (Quota, error) {
	ctx, cancel := js.link.Watch(ctx, ".API.INFO")
	defer cancel()
	account, err := js.API().AccountInfo(ctx)
	switch err = js.Explain(ctx, err); {
	case errors.Is(err, ErrDenied):
		return Quota{Largest: -1, Free: -1}, nil
	case err != nil:
		return Quota{}, err
	case account.API.Level < 1: // behind a leaf node, CheckVersion does not see the server that would hold the stream
		return Quota{}, fmt.Errorf("%w: JetStream runs on a version before %d.%d; upgrade it", ErrTooOld,
			oldest[0], oldest[1])
	}
	return quotaOf(account, replicas), nil
}

// oldest is the earliest supported version of nats-server. Earlier versions ignore the parts of a stream's
// configuration that they do not know.
var oldest = [2]int{2, 11}

// CheckVersion returns an ErrTooOld if the connected server is too old.
func (l *Link) CheckVersion() error {
	version := l.Conn().ConnectedServerVersion()
	major, minor, ok := versionOf(version)
	if ok && (major < oldest[0] || major == oldest[0] && minor < oldest[1]) {
		return fmt.Errorf("%w: it is NATS %.40s; use %d.%d or later", ErrTooOld, version, oldest[0], oldest[1])
	}
	return nil
}

func versionOf(text string) (major, minor int, ok bool) {
	parts := strings.SplitN(strings.TrimPrefix(text, "v"), ".", 3)
	if len(parts) < 2 {
		return 0, 0, false
	}
	major, err1 := strconv.Atoi(parts[0])
	minor, err2 := strconv.Atoi(parts[1])
	return major, minor, err1 == nil && err2 == nil
}
