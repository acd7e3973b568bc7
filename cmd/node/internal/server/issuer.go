package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/wiring/config"
	"rescind/token"
	tokenissuer "rescind/token/issuer"
	"rescind/token/jwe"
	"rescind/token/signing"
)

// PublishAhead is how long a new signing key is published before it signs.
const PublishAhead = 15 * time.Minute

// issuer issues the cluster's own tokens, and maintains the keys that sign them.
type issuer struct {
	sessions *tokenissuer.Issuer
	keys     *signing.KeySet
	file     string
	rotation signing.Rotation
	only     tokenissuer.Only
	url      string
	claims   int // bounds the claims that a backend may add, in bytes
	log      *slog.Logger
}

// newIssuer returns nil if issuer.url is not set.
func newIssuer(cfg *config.Config, n Node, log *slog.Logger) (*issuer, error) {
	is := cfg.Issuer
	c, err := issuerConfig(cfg)
	if is.URL == "" || err != nil {
		return nil, err
	}
	c.Checker, c.Revoker = n, n
	c.Logger = log
	if is.RefreshMode == "strict" {
		c.StrictRefresh = n
	}
	if is.SingleMode == "strict" {
		c.StrictOnly = n
	}
	sessions, err := tokenissuer.New(c)
	if err != nil {
		return nil, fmt.Errorf("issuer.*: %w", err)
	}
	only := map[string]tokenissuer.Only{
		"subject": tokenissuer.OnePerSubject, "client": tokenissuer.OnePerClient,
	}[is.SingleSession]
	return &issuer{
		sessions: sessions,
		keys:     c.Keys,
		file:     is.KeysFile,
		rotation: signing.Rotation{Every: is.RotateEvery, Ahead: PublishAhead, Keep: cfg.Tokens.MaxLifetime},
		only:     only,
		url:      is.URL,
		claims:   int(is.MaxClaims),
		log:      log,
	}, nil
}

// issuerConfig returns the issuer that cfg and its key files describe, or the zero Config if there is none.
func issuerConfig(cfg *config.Config) (tokenissuer.Config, error) {
	is := cfg.Issuer
	encryption, err := encryptionKeys(cfg)
	switch {
	case err != nil:
		return tokenissuer.Config{}, err
	case is.URL == "" && is.KeysFile == "":
		return tokenissuer.Config{}, nil
	case is.URL == "" || is.KeysFile == "":
		return tokenissuer.Config{}, errors.New("set both issuer.url and issuer.keys-file, or neither")
	}
	keys, err := signing.Load(is.KeysFile)
	if err != nil {
		return tokenissuer.Config{}, fmt.Errorf("issuer.keys-file: %w", err)
	}
	// The check uses the newest key, so that a node also starts while that key is published but does not sign yet.
	if got := keys.Signer(rescind.Ever).Algorithm(); is.Algorithm != "" && got != is.Algorithm {
		return tokenissuer.Config{}, fmt.Errorf(
			"issuer.algorithm is %s, but the newest key in issuer.keys-file uses %s; add a key with 'rescind keys rotate "+
				"--algorithm %[1]s'",
			is.Algorithm,
			got,
		)
	}
	session := cmp.Or(is.SessionLifetime, cfg.OwnMaxLifetime())
	return tokenissuer.Config{
		Issuer: is.URL, Audience: is.Audience, Keys: keys, EncryptionKeys: encryption,
		AccessLifetime: is.AccessLifetime, RefreshLifetime: cmp.Or(is.IdleTimeout, session), SessionLifetime: session,
		RetryGrace:       is.RefreshGrace,
		RetryInGraceOnly: !is.RetryUntilUsed, DPoPNonce: is.DPoPNonce,
	}, nil
}

// encryptionKeys reads and checks issuer.encryption-key-file, if it is set.
func encryptionKeys(cfg *config.Config) ([]jwe.Key, error) {
	switch {
	case cfg.Issuer.EncryptionKeyFile == "":
		return nil, nil
	case cfg.Issuer.URL == "":
		return nil, errors.New("issuer.encryption-key-file needs issuer.url; to accept another issuer's encrypted " +
			"tokens, set decryption-keys-file in tokens.issuers")
	}
	keys, err := jwe.Load(cfg.Issuer.EncryptionKeyFile)
	if err == nil {
		_, err = jwe.NewEncrypter(keys)
	}
	if err != nil {
		return nil, fmt.Errorf("issuer.encryption-key-file: %w", err)
	}
	return keys, nil
}

// prepare returns a commit that makes v trust others and this issuer. Only then does the issuer encrypt with the new
// keys, so that v can decrypt every token.
func (i *issuer) prepare(v *token.Verifier, others []token.TrustedIssuer, keys []jwe.Key) (func(), error) {
	own := i.sessions.Trust()
	own.DecryptionKeys = keys
	commit, err := v.PrepareIssuers(append(others, own))
	if err != nil {
		return nil, err
	}
	return func() {
		commit()
		if err := i.sessions.SetEncryptionKeys(keys); err != nil {
			i.log.Error("cannot apply issuer.encryption-key-file; the old keys still encrypt", "error", err)
		}
	}, nil
}

// addTo makes the API issue tokens and publish the signing keys. The same keys sign the API's responses and events,
// unless oauth.key-file is set.
func (i *issuer) addTo(api *httpapi.Config) {
	api.Sessions = i.sessions
	api.Issued = i.sessions.Stats
	api.OnlySession = i.only
	api.MaxClaims = i.claims
	api.Name = cmp.Or(api.Name, i.url)
	statements, ok := api.Signer.(*signing.KeySet)
	if !ok {
		statements, api.Signer = i.keys, i.keys
	}
	api.JWKS = func() ([]byte, error) { return signing.JointJWKS(i.keys, statements) }
}

// run watches the key file, and rotates and retires keys, until ctx ends.
func (i *issuer) run(ctx context.Context) {
	var retiring sync.WaitGroup
	defer retiring.Wait()
	retiring.Go(func() { i.retire(ctx) })
	if err := i.keys.Follow(ctx, i.file, i.rotation, i.log); err != nil {
		i.log.Error("cannot watch issuer.keys-file for changes", "error", err)
	}
}

func (i *issuer) retire(ctx context.Context) {
	for minutes := time.Tick(time.Minute); ; {
		select {
		case <-ctx.Done():
			return
		case <-minutes:
		}
		if err := i.sessions.RetireKeys(ctx); err != nil && ctx.Err() == nil {
			i.log.Error("cannot synchronize the signing keys with the cluster", "file", i.file, "error", err)
		}
	}
}
