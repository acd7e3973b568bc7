package ssf_test

import (
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/testing/apitest"
	"rescind/token/signing"
)

func TestSuspensionsAreTransmittedBySetting(t *testing.T) {
	t.Parallel()
	quiet, secret := slog.New(slog.DiscardHandler), sha256.Sum256([]byte(apitest.ReceiverToken))
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	for setting, want := range map[bool][]string{
		false: {apitest.SessionRevoked, apitest.SessionRevoked},
		true:  {apitest.SessionRevoked, apitest.SessionRevoked, apitest.AccountDisabled, apitest.AccountEnabled},
	} {
		log, err := ssf.OpenLog(t.TempDir(), quiet)
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		tx, err := ssf.NewTransmitter(ssf.TransmitterConfig{
			Issuer: apitest.TransmitterName, Signer: keys, Log: log, Logger: quiet,
			Receivers: []ssf.Receiver{
				{Name: "poller", Audience: apitest.EventAudience, SHA256: hex.EncodeToString(secret[:]), Suspensions: setting},
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Close()
		r, _ := apitest.NewSuspensionRig(t, func(c *httpapi.Config) { c.Transmitter = tx })
		apitest.WantStatus(t, r.Post(apitest.SuspendAlice, `{}`), http.StatusCreated)
		apitest.WantStatus(t, r.Post(apitest.ReinstateAlice, `{}`), http.StatusCreated)
		timed := `{"until":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}` // no event would report its end
		apitest.WantStatus(t, r.Post(apitest.SuspendAlice, timed), http.StatusCreated)
		var got []string
		for _, raw := range offered(r, len(want)) {
			claims := jwt.MapClaims{}
			if _, _, err := jwt.NewParser().ParseUnverified(raw, claims); err != nil {
				t.Fatal(err)
			}
			got = slices.AppendSeq(got, maps.Keys(claims["events"].(map[string]any)))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("suspensions %v: the receiver gets %q", setting, got)
		}
	}
}
