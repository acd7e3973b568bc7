package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"rescind"
	"rescind/cmd/node/config"
	"rescind/httpapi"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/jwe"
	"rescind/token/signing"
)

// issuing is this cluster as an issuer. A nil one issues nothing.
type issuing struct {
	sessions *issuer.Issuer
	keys     *signing.KeySet
	file     string
	rotation signing.Rotation
	only     issuer.Only
	url      string
	claims   int // that a backend may add, in bytes
	log      *slog.Logger
}

// newIssuing returns nil where cfg has no issuer.url.
func newIssuing(cfg *config.Config, n revocations, log *slog.Logger) (*issuing, error) {
	is := cfg.Issuer
	c, err := issuerConfig(cfg)
	if is.URL == "" || err != nil {
		return nil, err
	}
	c.Checker, c.Revoker, c.Logger = n, n, log
	if is.RefreshMode == "strict" {
		c.StrictRefresh = n
	}
	if is.SingleMode == "strict" {
		c.StrictOnly = n
	}
	sessions, err := issuer.New(c)
	if err != nil {
		return nil, fmt.Errorf("issuer.*: %w", err)
	}
	only := map[string]issuer.Only{"subject": issuer.OnePerSubject, "client": issuer.OnePerClient}[is.SingleSession]
	return &issuing{
		sessions: sessions,
		keys:     c.Keys,
		file:     is.KeysFile,
		rotation: signing.Rotation{Every: is.RotateEvery, Ahead: publishAhead, Keep: cfg.Tokens.MaxLifetime},
		only:     only,
		url:      is.URL,
		claims:   int(is.MaxClaims),
		log:      log,
	}, nil
}

// issuerConfig is what cfg and the file that it names say of it; of none it is zero.
func issuerConfig(cfg *config.Config) (issuer.Config, error) {
	is := cfg.Issuer
	encryption, err := encryptionKeys(cfg)
	switch {
	case err != nil:
		return issuer.Config{}, err
	case is.URL == "" && is.KeysFile == "":
		return issuer.Config{}, nil
	case is.URL == "" || is.KeysFile == "":
		return issuer.Config{}, errors.New("set both issuer.url and issuer.keys-file, or neither")
	}
	keys, err := signing.Load(is.KeysFile)
	if err != nil {
		return issuer.Config{}, fmt.Errorf("issuer.keys-file: %w", err)
	}
	// The latest key counts, so that nodes start also while it is published and does not sign yet.
	if got := keys.Signer(rescind.Ever).Algorithm(); is.Algorithm != "" && got != is.Algorithm {
		return issuer.Config{}, fmt.Errorf(
			"issuer.algorithm is %s, but the newest key in issuer.keys-file uses %s; add a key with 'rescind keys rotate "+
				"--algorithm %[1]s'",
			is.Algorithm,
			got,
		)
	}
	session := cmp.Or(is.SessionLifetime, cfg.OwnMaxLifetime())
	return issuer.Config{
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

// prepare reads the encryption keys again. The function that it returns makes v trust others and this issuer. Only
// then does the issuer encrypt with the new keys, so that v can decrypt every token.
func (i *issuing) prepare(cfg *config.Config, v *token.Verifier, others []token.TrustedIssuer) (func(), error) {
	keys, err := encryptionKeys(cfg)
	if err != nil {
		return nil, err
	}
	if i == nil {
		return v.PrepareIssuers(others)
	}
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

// trusted returns others, and this issuer.
func (i *issuing) trusted(others []token.TrustedIssuer) []token.TrustedIssuer {
	if i == nil {
		return others
	}
	return append(others, i.sessions.Trust())
}

// serveBy has the API issue and publish the keys. They also sign its statements, unless
// oauth.key-file has others for that.
func (i *issuing) serveBy(api *httpapi.Config) {
	if i == nil {
		return
	}
	api.Sessions, api.Issued, api.OnlySession, api.MaxClaims = i.sessions, i.sessions.Stats, i.only, i.claims
	api.Name = cmp.Or(api.Name, i.url)
	statements, ok := api.Signer.(*signing.KeySet)
	if !ok {
		statements, api.Signer = i.keys, i.keys
	}
	api.JWKS = func() ([]byte, error) { return signing.JointJWKS(i.keys, statements) }
}

// run follows the key file, and rotates and retires keys, until ctx ends.
func (i *issuing) run(ctx context.Context) {
	if i == nil {
		return
	}
	var retiring sync.WaitGroup
	defer retiring.Wait()
	retiring.Go(func() { i.retire(ctx) })
	if err := i.keys.Follow(ctx, i.file, i.rotation, i.log); err != nil {
		i.log.Error("cannot watch issuer.keys-file for changes", "error", err)
	}
}

func (i *issuing) retire(ctx context.Context) {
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
