package token

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"rescind"
	"rescind/token/internal/tokentest"
)

// unconfirming stores each revocation and reports that too few nodes have confirmed it.
type unconfirming struct{ Revoker }

func (u unconfirming) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	receipt, err := u.Revoker.Revoke(ctx, r, ack)
	return receipt, errors.Join(err, rescind.ErrUnconfirmed)
}

func deprecatedIssuer(t *testing.T, now *time.Time) (*Issuer, *Verifier, *KeySet) {
	t.Helper()
	clock := func() time.Time { return *now }
	node, keys := tokentest.NewNode(clock), must(GenerateKeySet())
	i := must(NewIssuer(SignerConfig{
		Issuer: testIssuer, Keys: keys, Checker: node, Revoker: unconfirming{node}, Now: clock,
		Logger: slog.New(slog.DiscardHandler),
	}))
	v := must(NewVerifier(t.Context(), VerifierConfig{Issuers: []IssuerConfig{i.Trust()}, Checker: node, Now: clock}))
	t.Cleanup(v.Close)
	return i, v, keys
}

func TestDeprecatedIssuerEndsSessions(t *testing.T) {
	ctx := t.Context()
	for name, end := range map[string]func(*Issuer, *Verified) error{
		"Logout":          func(i *Issuer, v *Verified) error { return i.Logout(ctx, v) },
		"LogoutAll":       func(i *Issuer, _ *Verified) error { return i.LogoutAll(ctx, "ada") },
		"PasswordChanged": func(i *Issuer, _ *Verified) error { return i.PasswordChanged(ctx, "ada", time.Time{}) },
		"RevokeKey":       func(i *Issuer, v *Verified) error { return i.RevokeKey(ctx, v.Token.KeyID) },
		"LogoutOthers": func(i *Issuer, _ *Verified) error {
			_, err := i.LogoutOthers(ctx, must(i.Login(ctx, "ada", LoginOptions{})).RefreshToken)
			return err
		},
		"OnePerSubject": func(i *Issuer, _ *Verified) error {
			_, err := i.Login(ctx, "ada", LoginOptions{Only: OnePerSubject})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			now := epoch
			i, v, _ := deprecatedIssuer(t, &now)
			pair := must(i.Login(ctx, "ada", LoginOptions{}))
			wantError(t, end(i, must(v.VerifyAcceptingStale(pair.AccessToken))), nil)
			_, err := v.Verify(pair.AccessToken)
			wantError(t, err, ErrRevoked)
			_, err = i.Refresh(ctx, pair.RefreshToken)
			wantError(t, err, ErrRevoked)
		})
	}
}

func TestDeprecatedIssuerTakesALateRetryForReuse(t *testing.T) {
	now := epoch
	i, _, _ := deprecatedIssuer(t, &now)
	first := must(i.Login(t.Context(), "ada", LoginOptions{})).RefreshToken
	if next := must(i.Refresh(t.Context(), first)); next != must(i.Refresh(t.Context(), first)) {
		t.Error("a retry within the grace gets other tokens")
	}
	now = now.Add(DefaultRetryGrace + time.Second)
	_, err := i.Refresh(t.Context(), first)
	if _, ok := errors.AsType[*Error](err); !ok || !errors.Is(err, ErrReused) || i.Stats() != (Stats{1, 1, 1}) {
		t.Errorf("a late retry: %v, with %+v", err, i.Stats())
	}
}

func TestDeprecatedKeySetAndInspection(t *testing.T) {
	now, path := epoch, filepath.Join(t.TempDir(), "keys.json")
	_, v, keys := deprecatedIssuer(t, &now)
	wantError(t, keys.Save(path), nil)
	wantError(t, UpdateKeyFile(path, func(s *KeySet) error {
		_, err := s.RotateNow(now.Add(-time.Minute), Rotation{})
		return err
	}), nil)
	wantError(t, keys.Reload(path), nil)
	if all := must(LoadKeySet(path)).Keys(now); len(all) != 2 {
		t.Errorf("after a rotation the keys are %v", all)
	}

	withoutExp := must(keys.keys().Signer(rescind.MillisOf(now)).Sign(TypeAccess,
		map[string]any{"iss": testIssuer, "iat": now.Unix()}))
	for _, allow := range []bool{false, true} {
		if _, err := v.VerifyIgnoringRevocation(withoutExp, Inspection{AllowNoExp: allow}); (err == nil) != allow {
			t.Errorf("AllowNoExp is %v: %v", allow, err)
		}
	}
}
