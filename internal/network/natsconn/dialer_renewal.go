package natsconn

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go"

	"rescind/internal/base/retry"
)

// maxRenewalPause is the longest pause between two trials of new files.
const maxRenewalPause = 15 * time.Second

// Renewal describes the user of a lasting connection to [Dialer.KeepRenewing].
type Renewal struct {
	// IsWorking reports whether the lasting connection is worth keeping.
	IsWorking func() bool

	// UseSubjects publishes and subscribes on a trial connection, so that the server reports a missing permission.
	UseSubjects func(trial *nats.Conn) error

	// OnFailure, if not nil, receives each error that is logged.
	OnFailure func(error)

	Logger *slog.Logger
}

func (r Renewal) report(err error) {
	r.Logger.Error("nats: the credential or TLS files changed but do not work; keeping the current connection, which "+
		"cannot reconnect until they do", "error", Redact(err.Error()))
	if r.OnFailure != nil {
		r.OnFailure(err)
	}
}

func (d *Dialer) noteFiles() { d.files.Store(new(d.Login.digest())) }

// HasNewFiles reports whether the login's files have changed since the lasting connection last tried to connect, or was
// told to reconnect.
func (d *Dialer) HasNewFiles() bool {
	used := d.files.Load()
	return used != nil && *used != d.Login.digest()
}

// KeepRenewing reconnects after each change of the login's files, until ctx ends. It keeps a working connection until a
// server accepts the new files, because a platform may deliver them to the nodes first.
func (d *Dialer) KeepRenewing(ctx context.Context, r Renewal) {
	var unknown [sha256.Size]byte // The files may have changed since Connect, which renew finds out.
	d.Login.followFrom(ctx, unknown, func() { d.renew(ctx, r) }, r.report)
}

func (d *Dialer) renew(ctx context.Context, r Renewal) {
	pauses := retry.Backoff(followEvery, maxRenewalPause)
	var reported [sha256.Size]byte
	for d.HasNewFiles() && r.IsWorking() {
		files := d.Login.digest()
		url, err := d.tryFiles(ctx, r)
		if err == nil {
			d.nextURL.Store(&url) // Another server may be unreachable, or still refuse the files.
			break
		}

		if files != reported && ctx.Err() == nil {
			r.report(d.Login.Explain(err))
			reported = files
		}
		if !retry.Pause(ctx, pauses.NextBackOff()) {
			return
		}
	}

	if conn := d.Conn(); conn != nil && d.HasNewFiles() {
		r.Logger.Info("nats: the credential or TLS files changed; reconnecting")

		// The NATS client redials in the background. If the files counted as new until then, the next call of renew
		// could drop the new connection.
		d.noteFiles()
		_ = conn.ForceReconnect() // It fails only for a closed connection, whose replacement reads the files.
	}
}

// tryFiles logs in with the files as they are now, and returns the server that has accepted them.
func (d *Dialer) tryFiles(ctx context.Context, r Renewal) (url string, err error) {
	if err := d.Login.read(); err != nil {
		return "", err
	}
	ignore := func(*nats.Conn, *nats.Subscription, error) {} // The default handler prints what LastError returns below.
	trial, hangUp, err := d.ConnectOnce(ctx, nats.Name("rescind (tries new credentials)"), nats.ErrorHandler(ignore))
	if err != nil {
		return "", err
	}
	defer hangUp()

	if err := r.UseSubjects(trial); err != nil {
		return "", err
	}
	if err := trial.FlushTimeout(DialTimeout); err != nil {
		return "", err
	}
	return trial.ConnectedUrl(), trial.LastError()
}
