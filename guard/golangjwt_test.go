package guard_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

var errSecondFactor = errors.New("the second factor is missing")

type loginClaims struct {
	jwt.RegisteredClaims
	Pending bool `json:"pending"`
}

func (c loginClaims) Validate() error {
	if c.Pending {
		return errSecondFactor
	}
	return nil
}

type untaggedClaims struct {
	jwt.RegisteredClaims
	UserID uint64
	Roles  []string
	Extra  any
}

var jwtErrors = []error{
	nil, errSecondFactor, jwt.ErrTokenMalformed, jwt.ErrTokenUnverifiable, jwt.ErrTokenSignatureInvalid,
	jwt.ErrSignatureInvalid, jwt.ErrTokenRequiredClaimMissing, jwt.ErrTokenInvalidAudience, jwt.ErrTokenExpired,
	jwt.ErrTokenUsedBeforeIssued, jwt.ErrTokenInvalidIssuer, jwt.ErrTokenInvalidSubject, jwt.ErrTokenNotValidYet,
	jwt.ErrTokenInvalidId, jwt.ErrTokenInvalidClaims, jwt.ErrInvalidType,
}

func secretKey(*jwt.Token) (any, error) { return secret, nil }

func TestParseWithClaimsAgreesWithGolangJWT(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		random, now, accepted := rand.New(rand.NewPCG(1, 2)), time.Now().Unix(), 0
		pick := func(values ...any) any { return values[random.IntN(len(values))] }
		for range 1500 {
			c := claims{
				"exp": pick(now+60, now+3600, float64(now)+1.5, "946688400", now, now-2, now-600),
				"iat": pick(nil, now-900, now), "nbf": pick(nil, nil, now, now-60, now+2, now+600),
				"sub": pick(nil, "ada", "é", "", 7), "aud": pick(nil, "web", []string{"a", "b"}, []string{}),
				"jti": pick(nil, "1"), "iss": pick(nil, "shop"), "pending": pick(nil, false, false, true, "yes"),
				"roles": pick(nil, []string{"admin"}), "extra": pick(nil, 1.5, claims{"a": []any{nil}}),

				pick("UserID", "userid", "user_id").(string): pick(7, uint64(1)<<63, -1),
			}
			raw := mint(c)
			if random.IntN(4) == 0 {
				raw = pick(mintWith(jwt.SigningMethodHS256, longSecret, c), raw[:random.IntN(len(raw))], raw+".", "Bearer "+raw,
					mintWith(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, c)).(string)
			}
			targets := func() []jwt.Claims {
				return []jwt.Claims{claims{}, &claims{}, &jwt.RegisteredClaims{}, &loginClaims{}, &untaggedClaims{}, nil}
			}
			for i, target := range targets() {
				theirs, theirErr := jwt.ParseWithClaims(raw, targets()[i], secretKey)
				ours, ourErr := g.ParseWithClaims(t.Context(), raw, target)
				for _, kind := range jwtErrors {
					if errors.Is(ourErr, kind) != errors.Is(theirErr, kind) {
						t.Fatalf("%v into %T: got the error %v, and golang-jwt %v", c, target, ourErr, theirErr)
					}
				}
				if !reflect.DeepEqual(ours, theirs) || ourErr != nil && token.Status(ourErr) != 401 {
					t.Fatalf("%v into %T: got %+v and %v, and golang-jwt %+v", c, target, ours, ourErr, theirs)
				}
				if ourErr == nil {
					accepted++
				}
			}
		}
		if accepted < 1000 {
			t.Errorf("only %d tokens were valid", accepted)
		}
	})
}

func TestParseWithClaimsIsStricterAsDocumented(t *testing.T) {
	captureLog(t)
	node, now := rescindtest.NewNode(time.Now), time.Now().Unix()
	g := newGuard(t, node, guard.Config{})
	parse := func(raw string) error {
		parsed, err := g.ParseWithClaims(t.Context(), raw, &loginClaims{})
		if parsed.Valid || errors.Is(err, jwt.ErrTokenExpired) || errors.Is(err, errSecondFactor) {
			t.Errorf("the token may pass or be renewed: %v", err)
		}
		return err
	}
	wantErr(t, g.LogoutToken(t.Context(), mint(claims{"sid": "ended"})), nil)
	for raw, kind := range map[string]error{
		mint(claims{"sid": "ended"}):                       jwt.ErrTokenInvalidClaims,
		mint(claims{"exp": nil}):                           jwt.ErrTokenInvalidClaims,
		mint(claims{"exp": now + 1e6}):                     jwt.ErrTokenInvalidClaims,
		mint(claims{"iat": now + 1800}):                    jwt.ErrTokenUsedBeforeIssued,
		mint(claims{"type": "refresh"}):                    jwt.ErrTokenInvalidClaims,
		mint(claims{"roles": strings.Repeat("r", 30_000)}): jwt.ErrTokenMalformed,
		mint(claims{"sub": "ada", "SUB": "bob"}):           jwt.ErrTokenMalformed,
		mintWith(jwt.SigningMethodHS512, secret, nil):      jwt.ErrTokenSignatureInvalid,
	} {
		must(jwt.ParseWithClaims(raw, &loginClaims{}, secretKey))
		wantErr(t, parse(raw), kind)
	}
	wantErr(t, parse(mint(nil)+"\n"), jwt.ErrTokenMalformed) // golang-jwt refuses this one too.
	wantErr(t, parse(mint(claims{"sid": "ended", "exp": now - 60, "pending": true})), token.ErrRevoked)
	node.SetTrouble(rescindtest.Trouble{NotReady: true})
	if err := parse(mint(nil)); !errors.Is(err, jwt.ErrTokenUnverifiable) || token.Status(err) != 503 {
		t.Errorf("an unready node gives %v", err)
	}
}
