package apitest

import (
	"encoding/hex"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/server/ssf"
	"rescind/internal/server/statuslist"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// BlankDisks starts a member without peers whose disk stores nothing. That saves the dozens of syncs with which Pebble
// creates a data directory. A test of a restart needs drivers.All.
var BlankDisks = cluster.Drivers{
	OpenDisk: func(cfg cluster.Config, _ durable.StoreKeys, _ *slog.Logger) (durable.Disk, error) {
		return storetest.OpenBlankDisk(cfg.DataDir)
	},
}

// openNode returns a real node with BlankDisks, which closes with the test. An empty name means the default.
func openNode(t *testing.T, name string) *cluster.Node {
	t.Helper()
	node, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: BlankDisks, Name: name, DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

// NewLogoutRig returns a Rig that accepts logout tokens for [RelyingParty].
func NewLogoutRig(t testing.TB) *Rig {
	return New(t, func(c *httpapi.Config) { c.Providers = LogoutsFor(RelyingParty) })
}

// NewCheckingRig returns a Rig on a real node that checks sender-constrained tokens. It reads client certificates
// from the header.
func NewCheckingRig(t *testing.T, header string) *Rig {
	t.Helper()
	node := openNode(t, "a")
	issuer := trust()
	issuer.SenderConstrained = token.BoundCheck
	verifier := startVerifier(t, token.VerifierConfig{Issuers: []token.TrustedIssuer{issuer}, Checker: node})
	return New(t, func(c *httpapi.Config) {
		c.Node, c.Verifier, c.ForwardAuth.CertificateHeader = node, verifier, header
	})
}

// NewFrameworkRig returns an API whose issuer has the settings that change makes.
func NewFrameworkRig(t *testing.T, change func(*token.TrustedIssuer)) *Rig {
	r := New(t)
	issuer := token.TrustedIssuer{
		Issuer: Issuer, AllowAnyAudience: true, Algorithms: []string{"HS256"}, HS256Secret: Secret,
	}
	change(&issuer)
	if err := r.Config.Verifier.SetIssuers([]token.TrustedIssuer{issuer}); err != nil {
		t.Fatal(err)
	}
	return r
}

// NewIssuingRig returns a Rig that issues tokens and accepts them. The client "backend" may request tokens.
func NewIssuingRig(t *testing.T, only issuer.Only, changes ...func(*issuer.Config)) *Rig {
	t.Helper()
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	return New(t, WithClients(t), func(c *httpapi.Config) {
		cfg := issuer.Config{Issuer: "https://own.example", Keys: keys, Checker: c.Node, Revoker: c.Node, Logger: c.Logger}
		for _, change := range changes {
			change(&cfg)
		}
		i, err := issuer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		c.Sessions, c.OnlySession = i, only
		c.Clients = append(c.Clients, httpapi.Client{ID: "backend", SecretHash: SecretHash(t, AppSecret), Issue: true})
		c.Verifier = startVerifier(t, token.VerifierConfig{Issuers: []token.TrustedIssuer{i.Trust()}, Checker: c.Node})
	})
}

// The public URL of a node with a status list, and the URI of that list.
const (
	BaseURL       = "https://rescind.example"
	StatusListURI = BaseURL + statuslist.Prefix + "idp"
)

// NewStatusListRig returns a Rig that publishes one list of 64 entries for the tokens of [Issuer], and the keys
// that sign the list.
func NewStatusListRig(t testing.TB, n interface {
	httpapi.Node
	token.Checker
}, base string) (*Rig, *signing.KeySet) {
	t.Helper()
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	issuer := trust()
	issuer.PublishedLists = []string{statuslist.URI(base, "idp")}
	v := startVerifier(t, token.VerifierConfig{Issuers: []token.TrustedIssuer{issuer}, Checker: n})
	r := New(t, func(c *httpapi.Config) {
		c.Node, c.Verifier, c.Signer, c.JWKS, c.Name = n, v, keys, keys.JWKS, base
		c.StatusLists = []statuslist.List{{Name: "idp", Size: 64}}
		c.StatusTTL = 30 * time.Second
	})
	if fake, ok := n.(*FakeNode); ok {
		r.Node = fake
	}
	return r, keys
}

// NewSuspensionRig returns an API on a real node.
func NewSuspensionRig(t *testing.T, change ...func(*httpapi.Config)) (*Rig, *cluster.Node) {
	t.Helper()
	node := openNode(t, "")
	return New(t, append(change, func(c *httpapi.Config) { c.Node, c.Verifier = node, NewVerifier(t, node) })...), node
}

// The issuer of transmitted events, and the bearer token of the receiver "poller".
const (
	TransmitterName = "https://rescind.example"
	ReceiverToken   = "token-of-the-receiver-that-polls"
)

// unavailable answers every request with 503. It needs no socket, so a Rig can run in virtual time.
type unavailable struct{}

// RoundTrip is part of http.RoundTripper.
func (unavailable) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody, Request: r}, r.Body.Close()
}

// NewTransmittingRig returns a Rig that transmits security events to three receivers: "poller", "origin", which is
// [Issuer] itself, and "pushed", whose server is always unavailable.
func NewTransmittingRig(t testing.TB, change ...func(*httpapi.Config)) *Rig {
	t.Helper()
	log, err := ssf.OpenLog(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	tx, err := ssf.NewTransmitter(ssf.TransmitterConfig{
		Issuer: TransmitterName, Signer: keys, Log: log, Logger: slog.New(slog.DiscardHandler),
		Client: &http.Client{Transport: unavailable{}},
		Receivers: []ssf.Receiver{
			{Name: "poller", Audience: EventAudience, SHA256: Digest(ReceiverToken)},
			{Name: "origin", Audience: EventAudience, SHA256: strings.Repeat("00", 32), Issuer: Issuer},
			{
				Name: "pushed", Audience: EventAudience, Push: "https://pushed.invalid",
				SHA256: hex.EncodeToString(make([]byte, 31)) + "07",
			},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		tx.Close()
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	})
	return New(t, append([]func(*httpapi.Config){func(c *httpapi.Config) {
		c.Transmitter, c.Signer, c.Name, c.JWKS = tx, keys, TransmitterName, keys.JWKS
		c.Providers = map[string]provider.Settings{
			Issuer: {EventAudience: []string{EventAudience}, LogoutAudience: []string{RelyingParty}},
		}
	}}, change...)...)
}
