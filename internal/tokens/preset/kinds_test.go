package preset_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/preset"
	"rescind/token"
)

// mint signs a template for the user, a second after whatever happened before.
func (s *site) mint(template, user, session string) device {
	s.clock.Advance(time.Second)
	l := fixtures.PresetLogin{Issuer: s.row.Issuer, User: user, Session: session, At: s.clock.Now()}
	return device{access: s.sample.Mint(s, template, l, s.sample.Lifetime)}
}

func TestOtherKindsOfTokens(t *testing.T) {
	forEachPreset(t, func(s *site) {
		others, listed := fixtures.OtherTokens[s.row.Name]
		if !listed {
			s.Fatal("fixtures.OtherTokens does not say what else the library signs")
		}
		for _, other := range others {
			s.trust(nil)
			d := s.mint(other.Claims, "7", "phone")
			if other.Passes {
				s.want(nil, other.Kind+", which the manual lists as passing", d)
				if other.RefuseClaim+other.Audience == "" {
					continue
				}
				s.trust(func(i *token.TrustedIssuer) {
					i.RefuseClaims, i.Audience = strings.Fields(other.RefuseClaim), strings.Fields(other.Audience)
					i.AllowAnyAudience = other.Audience == ""
				})
				s.want(nil, "an access token under the setting that refuses "+other.Kind, s.login("7", "phone"))
			}
			want := token.ErrType
			switch {
			case other.Audience != "":
				want = token.ErrAudience
			case !s.row.Fields.AllowNoIss && !strings.Contains(other.Claims, "$iss"):
				want = token.ErrUnknownIssuer
			}
			s.want(want, other.Kind, d)
			if _, err := s.verifier.ForRefresh().Verify(d.access); err == nil && !isRefresh(other) {
				s.Errorf("%s passes as a refresh token", other.Kind)
			}
		}
	})
}

func isRefresh(other fixtures.OtherToken) bool {
	return strings.HasPrefix(other.Kind, "refresh") || other.Kind == "offline"
}

// The manual says that a token of the application's own passes until refuse-claims names its mark.
func TestTokensThatTheApplicationSigns(t *testing.T) {
	forEachPreset(t, func(s *site) {
		reset := s.mint(strings.Replace(s.sample.Access, "{", `{"purpose":"reset",`, 1), "7", "phone")
		s.want(nil, "by default", reset)
		s.trust(func(i *token.TrustedIssuer) { i.RefuseClaims = []string{"purpose:reset"} })
		s.want(token.ErrType, "with refuse-claims", reset)
		s.want(nil, "a login", s.login("7", "phone"))
	})
}

// Each form of a library's access tokens passes, and "log out everywhere" with any of them ends all forms.
func TestEveryFormOfAccessToken(t *testing.T) {
	forEachPreset(t, func(s *site) {
		s.trust(func(i *token.TrustedIssuer) { i.SenderConstrained = token.BoundIgnore })
		forms := slices.Concat([]string{s.sample.Access}, s.sample.MoreAccess)
		for _, form := range s.sample.MoreAccess {
			for _, pair := range [][2]string{{form, form}, {form, forms[0]}, {forms[0], form}} {
				caller := s.mint(pair[0], "7", "a")
				other, otherUser := s.mint(pair[1], "7", "b"), s.mint(pair[1], "8", "c")
				s.want(nil, pair[1], other)
				s.logOutEverywhere(caller.access)
				s.want(token.ErrRevoked, "the caller "+pair[0], caller)
				s.want(token.ErrRevoked, "after a logout by "+pair[0]+": "+pair[1], other)
				s.want(nil, "another user", otherUser)
				s.want(nil, "the next login", s.mint(pair[1], "7", "d"))
			}
		}
	})
}

func TestSessionsOfStrapi(t *testing.T) {
	s := newSite(t, "strapi")
	access, refresh := s.sample.MoreAccess[0], fixtures.OtherTokens["strapi"][0].Claims
	login := func(session string) device {
		return device{s.mint(access, "7", session).access, s.mint(refresh, "7", session).access}
	}
	phone, laptop := login("phone"), login("laptop")
	s.revoke(s.verified(phone.access).Session())
	s.want(token.ErrRevoked, "this device", phone)
	s.want(nil, "another device", laptop)
	s.logOutEverywhere(laptop.access)
	s.want(token.ErrRevoked, "after logging out everywhere", laptop)
	if status := s.verifier.Report().Issuers()[0]; status.LacksUsers {
		t.Errorf("the node reports tokens without a user: %+v", status)
	}
}

// A pool's tokens have either issuer URL (awslabs/aws-jwt-verify, issue 282), and its owner can switch.
func TestBothIssuerURLsOfCognito(t *testing.T) {
	const original, updated = "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_a",
		"https://issuer-cognito-idp.eu-west-1.amazonaws.com/eu-west-1_a"
	for _, names := range [][2]string{{original, updated}, {updated, original}} {
		s := newSite(t, "cognito")
		from := func(iss, user string) device { s.row.Issuer = iss; return s.login(user, "session of "+user) }
		s.trust(func(i *token.TrustedIssuer) { i.Issuer = names[0] })
		before, after := from(names[0], "7"), from(names[1], "7")
		s.want(nil, "the other URL", after)
		s.want(token.ErrUnknownIssuer, "another pool", from(names[1]+"b", "7"))
		s.logOutEverywhere(before.access)
		s.want(token.ErrRevoked, "the other URL", after)

		s.trust(func(i *token.TrustedIssuer) { i.Issuer = names[1] })
		s.want(token.ErrRevoked, "after the entry has switched", before)
		s.want(token.ErrRevoked, "after the entry has switched", after)

		// Each URL may have an entry of its own, also if the settings file has expanded the preset.
		first, second := s.entry, s.entry
		first.Issuer, second.Issuer = names[0], names[1]
		second, err := second.WithPreset()
		if err = errors.Join(err, s.verifier.SetIssuers([]token.TrustedIssuer{first, second})); err != nil {
			t.Fatal(err)
		}
		for _, iss := range names {
			if got := s.verified(from(iss, "8").access).Token.Issuer; got != iss {
				t.Errorf("a token of %s has the issuer name %s", iss, got)
			}
		}
	}
	if aliases := (preset.Fields{}).Aliases(original); aliases != nil {
		t.Errorf("without the preset: %q", aliases)
	}
}
