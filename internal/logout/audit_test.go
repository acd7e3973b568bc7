package logout

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

// One replica answers at once, and the logout waits in vain for another.
func TestAuditLineSaysHowLongALogoutTook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		receipt := rescind.Receipt{Acknowledged: []rescind.NodeAck{{Node: "a", After: time.Millisecond}}}
		for _, result := range []error{nil, rescind.ErrUnconfirmed, rescind.ErrUnavailable} {
			var log strings.Builder
			s := &Service{Node: nodeapi.Adapt(nil), AckTimeout: time.Second, Log: slog.New(slog.NewTextHandler(&log, nil))}
			what := Target{Revocation: session("a")}
			s.Run(t.Context(), what, Sender{}, Wait{}, func(context.Context) (rescind.Receipt, error) {
				time.Sleep(410 * time.Millisecond)
				return receipt, result
			})

			if !strings.Contains(log.String(), " took_ms=410 ") {
				t.Errorf("with the result %v, the audit line is %s", result, &log)
			}
		}
	})
}
