package preset_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/preset"
	"rescind/rescindtest"
	"rescind/token"
)

// site is an application with the library of one preset, and a node that trusts it.
type site struct {
	*testing.T
	row      preset.Preset
	sample   fixtures.PresetSample
	entry    token.TrustedIssuer
	clock    rescindtest.Clock
	node     *rescindtest.Node
	verifier *token.Verifier
}

// newSite returns a site whose entry has only a name, a preset and a key.
func newSite(t *testing.T, name string) *site {
	row, err := preset.Find(name)
	s := &site{T: t, row: row, sample: fixtures.PresetSamples[name]}
	if err != nil || s.sample.Access == "" {
		t.Fatalf("package fixtures has no sample for this preset: %v", err)
	}
	if row.Refresh == preset.RefreshJWT && s.sample.Refresh == "" {
		t.Fatal("the preset has RefreshJWT, so its sample in package fixtures needs Refresh and RefreshLifetime")
	}
	s.clock.Set(time.Date(2030, 1, 2, 3, 4, 5, 6e8, time.UTC))
	s.node = rescindtest.NewNode(s.clock.Now)
	s.entry = token.TrustedIssuer{Issuer: row.Issuer, Preset: row.Name, HS256SecretFile: s.sample.KeyFile(t)}
	s.entry.AuthTime = row.HasAuthTime
	s.entry.AllowAnyAudience = row.HasAudience || name == "fastapi" // The tokens of fastapi-users have aud.
	if hasAud := strings.Contains(s.sample.Access, `"aud":`) && name != "devise-jwt"; hasAud != row.HasAudience {
		t.Errorf("HasAudience is %v, which does not fit the sample", row.HasAudience)
	}
	if s.sample.SecretBytes == 0 {
		s.entry.JWKSFile, s.entry.HS256SecretFile = s.entry.HS256SecretFile, ""
	}
	s.verifier, err = token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{s.entry}, Checker: s.node, Now: s.clock.Now,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.verifier.Close)
	return s
}

func forEachPreset(t *testing.T, test func(*site)) {
	for _, row := range preset.All() {
		t.Run(row.Name, func(t *testing.T) { test(newSite(t, row.Name)) })
	}
}

// trust reloads the site's first entry, with a change that may be nil.
func (s *site) trust(change func(*token.TrustedIssuer)) {
	s.Helper()
	entry := s.entry
	if change != nil {
		change(&entry)
	}
	if err := s.verifier.SetIssuers([]token.TrustedIssuer{entry}); err != nil {
		s.Fatal(err)
	}
}

// device holds the tokens of one login. refresh is empty if the node cannot verify the library's refresh tokens.
type device struct{ access, refresh string }

// login mints the tokens of a session, a second after whatever happened before.
func (s *site) login(user, session string) device {
	s.clock.Advance(time.Second)
	l := fixtures.PresetLogin{Issuer: s.row.Issuer, User: user, Session: session, At: s.clock.Now()}
	d := device{access: s.sample.Mint(s, s.sample.Access, l, s.sample.Lifetime)}
	switch s.row.Refresh {
	case preset.RefreshJWT:
		d.refresh = s.sample.Mint(s, s.sample.Refresh, l, s.sample.RefreshLifetime)
	case preset.RefreshExpired:
		d.refresh = d.access
	}
	return d
}

func (s *site) want(want error, what string, d device) {
	s.Helper()
	if _, err := s.verifier.Verify(d.access); d.access != "" && !errors.Is(err, want) {
		s.Errorf("%s: the access token gets %v; want %v", what, err, want)
	}
	if _, err := s.verifier.ForRefresh().Verify(d.refresh); d.refresh != "" && !errors.Is(err, want) {
		s.Errorf("%s: the refresh token gets %v; want %v", what, err, want)
	}
}

func (s *site) verified(raw string) *token.Verified {
	s.Helper()
	verified, err := s.verifier.VerifyToRevoke(raw, token.Inspection{Types: []string{token.TypeRefresh}})
	if err != nil {
		s.Fatal(err)
	}
	return verified
}

func (s *site) revoke(r rescind.Revocation) {
	s.Helper()
	if _, err := s.node.Revoke(s.Context(), r, rescind.AckLocal); err != nil {
		s.Fatal(err)
	}
}

// logOutEverywhere stores what a node stores for that request.
func (s *site) logOutEverywhere(raw string) {
	s.Helper()
	verified := s.verified(raw)
	completed, before := s.verifier.Complete(verified.Subject())
	for _, r := range slices.Concat(before, verified.Companions(completed), []rescind.Revocation{completed}) {
		s.revoke(r)
	}
}

func TestOnlyAccessTokensAreAccepted(t *testing.T) {
	forEachPreset(t, func(s *site) {
		d := s.login("7", "phone")
		s.want(nil, "a login", d)
		if s.row.Refresh == preset.RefreshJWT {
			s.want(token.ErrType, "swapped tokens", device{access: d.refresh, refresh: d.access})
		}
	})
}

// Guards and the server refuse a token that a logout could miss. Only a token without a user needs a change for that.
func TestDefaultTokensLackNoNeededClaim(t *testing.T) {
	forEachPreset(t, func(s *site) {
		allowance := defaults.Allowance{Claims: preset.AllowMissing(s.row.Name), AccessLifetime: s.row.Fields.AccessLifetime}
		s.trust(func(entry *token.TrustedIssuer) { entry.RefuseMissing = allowance.Needed() })
		var want error
		if !s.row.NamesUser {
			want = token.ErrNotReady
		}
		s.want(want, "a login", s.login("7", "phone"))
	})
}

func TestRevokingATokenEndsOnlyThatToken(t *testing.T) {
	forEachPreset(t, func(s *site) {
		d, sameSession := s.login("7", "phone"), s.login("7", "phone")
		s.revoke(s.verified(d.access).This())
		if d.refresh != "" {
			s.revoke(s.verified(d.refresh).This())
		}
		s.want(token.ErrRevoked, "the revoked tokens", d)
		s.want(nil, "other tokens of the session", sameSession)
		s.want(nil, "the next login", s.login("7", "phone again"))
	})
}

func TestLogOutThisDevice(t *testing.T) {
	forEachPreset(t, func(s *site) {
		phone, laptop := s.login("7", "phone"), s.login("7", "laptop")
		s.revoke(s.verified(phone.access).Session())
		s.want(token.ErrRevoked, "the token that logged out", device{access: phone.access})
		s.want(nil, "another device", laptop)
		s.want(nil, "the next login", s.login("7", "phone again"))

		var wantRefreshed error
		if s.row.NamesSession {
			wantRefreshed = token.ErrRevoked
		}
		s.want(wantRefreshed, "a later token of the session", s.login("7", "phone"))
		switch s.row.Refresh {
		case preset.RefreshJWT:
			s.want(wantRefreshed, "the session's refresh token", device{refresh: phone.refresh})
		case preset.RefreshExpired:
			s.clock.Advance(s.row.Fields.RefreshWindow - time.Minute)
			s.want(token.ErrRevoked, "late in the refresh window", device{refresh: phone.refresh})
			s.want(nil, "another device, late in the refresh window", device{refresh: laptop.refresh})
		}
	})
}

// The page promises that the claim sid makes "log out this device" end all tokens of a login.
func TestLogOutThisDeviceWithSID(t *testing.T) {
	forEachPreset(t, func(s *site) {
		if !s.row.NamesSession {
			s.sample.Access = strings.Replace(s.sample.Access, "{", `{"sid":"$session",`, 1)
			s.sample.Refresh = strings.Replace(s.sample.Refresh, "{", `{"sid":"$session",`, 1)
		}
		phone, laptop := s.login("7", "phone"), s.login("7", "laptop")
		s.revoke(s.verified(phone.access).Session())
		s.want(token.ErrRevoked, "the device that logged out", phone)
		s.want(token.ErrRevoked, "a later token of the session", s.login("7", "phone"))
		s.want(nil, "another device", laptop)
	})
}

func TestLogOutEverywhere(t *testing.T) {
	forEachPreset(t, func(s *site) {
		if !s.row.NamesUser {
			if subject := s.verified(s.login("7", "phone").access).Token.Subject; subject != "" {
				s.Fatalf("the table says that tokens name no user, but the subject is %q", subject)
			}
			s.sample.Access = strings.Replace(s.sample.Access, "{", `{"sub":"$user",`, 1) // as the page advises
		}
		otherUser, phone, laptop := s.login("8", "tablet"), s.login("7", "phone"), s.login("7", "laptop")
		s.revoke(s.verified(phone.access).Subject())
		s.want(token.ErrRevoked, "this device", phone)
		s.want(token.ErrRevoked, "another device", laptop)
		s.want(nil, "another user", otherUser)
		s.want(nil, "the next login", s.login("7", "phone again"))
	})
}

// Laravel and Devise number the users of each model separately.
func TestUsersOfDifferentModelsAreDifferentSubjects(t *testing.T) {
	forEachPreset(t, func(s *site) {
		claim := s.row.Fields.SubjectPrefixClaim
		if claim == "" {
			return
		}
		user := s.login("7", "phone")
		s.sample.Access = strings.Replace(s.sample.Access, `"`+claim+`":"`, `"`+claim+`":"admin`, 1)
		administrator := s.login("7", "desk")
		s.revoke(s.verified(user.access).Subject())
		s.want(token.ErrRevoked, "user 7", user)
		s.want(nil, "administrator 7", administrator)
	})
}

func TestFind(t *testing.T) {
	var names []string
	for _, row := range preset.All() {
		for _, name := range append(row.OtherNames, row.Name) {
			if found, err := preset.Find(strings.ToUpper(name)); err != nil || found.Name != row.Name {
				t.Errorf("%s finds %q, %v; want %s", name, found.Name, err, row.Name)
			}
		}
		names = append(names, row.Name)
	}
	_, err := token.TrustedIssuer{Issuer: "app", Preset: "larvel"}.WithPreset()
	if err == nil || !strings.Contains(err.Error(), strings.Join(names, ", ")) {
		t.Errorf("the error for an unknown name does not list the known ones: %v", err)
	}
}

func TestWrittenFieldsWin(t *testing.T) {
	got, err := token.TrustedIssuer{
		Issuer: "https://app.test/api/login", Preset: "laravel", HS256SecretFile: "secret",
		Algorithms: []string{"HS384"}, RefreshWindow: time.Hour,
	}.WithPreset()
	if err != nil || got.RefreshWindow != time.Hour || !slices.Equal(got.Algorithms, []string{"HS384"}) {
		t.Errorf("written fields were replaced: %+v, %v", got, err)
	}
	if got.Preset != "" || !got.LenientClaims || !slices.Equal(got.IssuerAliases, []string{"https://app.test/*"}) {
		t.Errorf("other fields were not filled in: %+v", got)
	}
}

// Every library can also sign with a key pair. The preset's fields for secrets must not get in the way.
func TestPresetsWorkWithEveryKindOfKey(t *testing.T) {
	for _, row := range preset.All() {
		for _, entry := range []token.TrustedIssuer{
			{JWKSFile: fixtures.PresetSamples["lexik"].KeyFile(t)},
			{HS256SecretFile: fixtures.PresetSample{SecretBytes: 64, Base64: true}.KeyFile(t)},
		} {
			entry.Issuer, entry.Preset = row.Issuer, row.Name
			entry.IgnoreAuthTime, entry.AllowAnyAudience = row.HasAuthTime, row.HasAudience
			verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
				Issuers: []token.TrustedIssuer{entry}, DangerouslyIgnoreRevocations: true,
			})
			if err != nil {
				t.Errorf("%s: %v", row.Name, err)
				continue
			}
			verifier.Close()
		}
	}
}
