package token

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/token/jwe"
)

func TestReplicatedSubjectIsComparedAsWritten(t *testing.T) {
	for name, change := range map[string]func(*TrustedIssuer){
		"subject-claim":        func(i *TrustedIssuer) { i.SubjectClaim = "uid" },
		"subject-prefix-claim": func(i *TrustedIssuer) { i.SubjectPrefixClaim = "tenant" },
	} {
		t.Run(name, func(t *testing.T) {
			a := newApp(t, func(i *TrustedIssuer) { i.DecryptionKeys, i.LenientClaims = []jwe.Key{dirKey()}, true; change(i) })
			inner := mintUser(`"uid":"u-7","tenant":"acme"`)
			renamed := a.want(t, inner, nil).Token.Subject
			for sub, want := range map[any]error{"7": nil, 7: nil, "8": ErrClaims, renamed: ErrClaims} {
				a.want(t, encryptDir(t, inner, map[string]any{"sub": sub}), want)
			}
		})
	}
}

// sharingIssuers returns issuers with the names app0, app1 and so on, which all have key.
func sharingIssuers(count int, key jwe.Key) (all []TrustedIssuer) {
	for n := range count {
		all = append(all, appIssuer(func(i *TrustedIssuer) {
			i.Issuer, i.DecryptionKeys = fmt.Sprint("app", n), []jwe.Key{key}
		}))
	}
	return all
}

func TestIssuersShareADecryptionKey(t *testing.T) {
	for name, c := range map[string]struct {
		key    jwe.Key
		public any
	}{
		"dir":      {jwe.Key{Algorithm: "dir", Key: testContentKey}, testContentKey},
		"with kid": {dirKey(), testContentKey},
		"RSA":      {jwe.Key{Algorithm: "RSA-OAEP-256", Key: testRSAKey()}, &testRSAKey().PublicKey},
		"EC":       {jwe.Key{Algorithm: "ECDH-ES", Key: testECKey()}, &testECKey().PublicKey},
	} {
		t.Run(name, func(t *testing.T) {
			c.key.Encryption = "A128GCM"
			issuers := sharingIssuers(6, c.key) // more than the keys that one token is tried with
			issuers[5].DecryptionKeys = []jwe.Key{{Algorithm: "dir", Encryption: "A128GCM", Key: randomBytes(16)}}
			v := newVerifier(t, nil, nil, issuers...)
			for iss, want := range map[string]error{"app0": nil, "app1": nil, "app4": nil, "app5": ErrUnknownIssuer} {
				inner := mint(`"iss":"` + iss + `","exp":T+60`)
				got, err := v.Verify(encrypt(t, inner, c.key.Algorithm, "A128GCM", c.public, nil))
				if wantError(t, err, want); err == nil && got.Token.Issuer != iss {
					t.Errorf("a token of %s has the issuer %s", iss, got.Token.Issuer)
				}
			}
		})
	}

	differing := sharingIssuers(2, dirKey())
	differing[1].DecryptionKeys[0].Key = randomBytes(16)
	if err := newApp(t, nil).SetIssuers(differing); err == nil {
		t.Error("two different keys have one kid")
	}
}

func TestUnsignedClaimsUnderASharedKey(t *testing.T) {
	issuers := sharingIssuers(3, jwe.Key{Algorithm: "dir", Encryption: "A128GCM", Key: testContentKey})
	a := newApp(t, nil)
	want := func(iss, issuer string, refusal error) {
		t.Helper()
		wantError(t, a.SetIssuers(issuers), nil)
		raw := encryptClaims(fmt.Sprintf(`{%s"exp":%d}`, iss, epoch.Unix()+60), nil)
		if got := a.want(t, raw, refusal); refusal == nil && got.Token.Issuer != issuer {
			t.Errorf("the token has the issuer %s; want %s", got.Token.Issuer, issuer)
		}
		if d := a.Report().Explain(raw).Diagnosis; refusal != nil && !strings.Contains(d.Advice, "set allow-") {
			t.Errorf("the refusal names no setting: %+v", d)
		}
	}
	issuers[1].AllowUnsignedJWE = true
	want(`"iss":"app0",`, "", ErrMalformed)
	want(`"iss":"app1",`, "app1", nil)
	want("", "app1", nil)

	issuers[2].AllowUnsignedJWE = true
	want(`"iss":"app2",`, "app2", nil)
	want("", "", ErrUnknownIssuer) // the order of the entries must not decide where revocations are filed
	issuers[2].AllowNoIss = true
	want("", "app2", nil)
}

// Auth.js encrypts the claims again with a new jti, iat and exp whenever it reads the session (nextauthjs/next-auth:
// packages/core/src/lib/actions/session.ts and packages/core/src/jwt.ts). docs/server/issuers.md names the claims that
// help.
func TestRenewedCookiesOfAuthJS(t *testing.T) {
	added := fmt.Sprintf(`"sid":"s","auth_time":%d,`, epoch.Unix())
	for _, logOut := range []func(*Verified) rescind.Revocation{(*Verified).Session, (*Verified).Subject} {
		for claims, want := range map[string]error{"": nil, added: ErrRevoked} {
			a := newApp(t, func(i *TrustedIssuer) { *i = unsignedIssuer(dirKey()); i.AuthTime = true })
			cookie := func() string {
				now := a.now.Unix()
				return encryptClaims(fmt.Sprintf(`{%s"sub":"7","jti":"%d","iat":%[2]d,"exp":%d}`, claims, now, now+600), nil)
			}
			a.revoke(t, logOut(a.want(t, cookie(), nil)))
			a.now = a.now.Add(time.Minute)
			a.want(t, cookie(), want)
		}
	}
}
