package guard_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
	"rescind/token"
)

// application describes the tokens of a public Go project, as read in the named file of one of its versions. Where a
// project leaves a lifetime to its settings, the row has a typical one.
type application struct {
	source                  string
	access, refresh         string // the claims; refresh is empty if the access token is renewed
	accessLife, refreshLife time.Duration
	secondSecret            bool // Refresh tokens have their own secret.
	keyPerUser              bool

	told   string       // the cures that a guard with only Secret and Lifetime must name at the first tokens
	config guard.Config // the fields that those cures set
}

const week = 7 * 24 * time.Hour

var applications = []application{{
	source: "gothinkster/golang-gin-realworld-example-app common/utils.go",
	access: `{"id":$user,"exp":$exp}`, accessLife: 24 * time.Hour,
	told:   "UserClaim sid AccessLifetime",
	config: guard.Config{UserClaim: "id", Issuer: token.TrustedIssuer{AccessLifetime: 24 * time.Hour}},
}, {
	source: "amitshekhariitbhu/go-backend-clean-architecture internal/tokenutil/tokenutil.go",
	access: `{"name":"Ada","id":"$user","exp":$exp}`, accessLife: 2 * time.Hour,
	refresh: `{"id":"$user","exp":$exp}`, refreshLife: week, secondSecret: true,
	told: "UserClaim sid AccessLifetime RefreshSecret",
	config: guard.Config{
		UserClaim: "id", RefreshSecret: refreshSecret,
		Issuer: token.TrustedIssuer{AccessLifetime: 2 * time.Hour, RefreshLifetime: week},
	},
}, {
	source:     "techschool/simplebank token/payload.go",
	access:     `{"id":"$random","username":"$user","role":"depositor","issued_at":"$iatText","expired_at":"$expText"}`,
	accessLife: 15 * time.Minute,
	told:       "OwnParser", config: guard.Config{OwnParser: true},
}, {
	source: "flipped-aurora/gin-vue-admin server/utils/jwt.go",
	access: `{"UUID":"u-$user","ID":$user,"BufferTime":86400,"iss":"admin","nbf":$earlier,"exp":$exp}`, accessLife: week,
	told:   "UserClaim sid AccessLifetime",
	config: guard.Config{UserClaim: "ID", Issuer: token.TrustedIssuer{AccessLifetime: week}},
}, {
	source: "usememos/memos server/auth/token.go",
	access: `{"type":"access","status":"NORMAL","username":"ada","iss":"memos","aud":["user.access-token"],
		"sub":"$user","iat":$iat,"exp":$exp}`, accessLife: 15 * time.Minute,
	refresh: `{"type":"refresh","tid":"$random","iss":"memos","aud":["user.refresh-token"],
		"sub":"$user","iat":$iat,"exp":$exp}`, refreshLife: 30 * 24 * time.Hour,
	told: "sid",
}, {
	source: "pocketbase/pocketbase core/record_tokens.go",
	access: `{"type":"auth","id":"$user","collectionId":"users","refreshable":true,"exp":$exp}`, accessLife: week,
	keyPerUser: true, told: "OwnParser", config: guard.Config{OwnParser: true},
}, {
	source: "navidrome/navidrome core/auth/auth.go", // A renewal keeps iat.
	access: `{"iss":"ND","sub":"name-$user","uid":"$user","adm":false,"iat":$login,"exp":$exp}`, accessLife: lifetime,
	told: "UserClaim sid Config.Lifetime", config: guard.Config{UserClaim: "uid", Lifetime: week},
}, {
	source: "filebrowser/filebrowser http/auth.go",
	access: `{"user":{"id":$user,"locale":"en"},"iss":"File Browser","iat":$iat,"exp":$exp}`, accessLife: 2 * time.Hour,
	told: "UserClaim sid", config: guard.Config{UserClaim: "user.id"},
}, {
	source: "eddycjy/go-gin-example pkg/util/jwt.go",
	access: `{"username":"$user","password":"p","iss":"gin-blog","exp":$exp}`, accessLife: 3 * time.Hour,
	told:   "UserClaim sid AccessLifetime",
	config: guard.Config{UserClaim: "username", Issuer: token.TrustedIssuer{AccessLifetime: 3 * time.Hour}},
}, {
	source: "go-nunu/nunu-layout-advanced pkg/jwt/jwt.go",
	access: `{"UserId":"$user","iat":$iat,"nbf":$iat,"exp":$exp}`, accessLife: 90 * 24 * time.Hour,
	told: "UserClaim sid", config: guard.Config{UserClaim: "UserId"},
}, {
	source: "Massad/gin-boilerplate models/auth.go",
	access: `{"authorized":true,"access_uuid":"$random","user_id":$user,"exp":$exp}`, accessLife: 15 * time.Minute,
	refresh: `{"refresh_uuid":"$random","user_id":$user,"exp":$exp}`, refreshLife: week, secondSecret: true,
	told: "UserClaim sid AccessLifetime RefreshSecret",
	config: guard.Config{
		UserClaim: "user_id", RefreshSecret: refreshSecret,
		Issuer: token.TrustedIssuer{AccessLifetime: 15 * time.Minute, RefreshLifetime: week},
	},
}, {
	source: "AlistGo/alist server/common/auth.go",
	access: `{"username":"$user","pwd_ts":1,"iat":$iat,"nbf":$iat,"exp":$exp}`, accessLife: 48 * time.Hour,
	told: "UserClaim sid", config: guard.Config{UserClaim: "username"},
}, {
	source: "create-go-app/fiber-go-template pkg/utils/jwt_generator.go",
	access: `{"id":"$user","expires":$exp,"book:create":true}`, accessLife: 72 * time.Hour,
	told: "OwnParser", config: guard.Config{OwnParser: true},
}, {
	source: "qiangxue/go-rest-api internal/auth/service.go",
	access: `{"id":"$user","name":"demo","exp":$exp}`, accessLife: 72 * time.Hour,
	told:   "UserClaim sid AccessLifetime",
	config: guard.Config{UserClaim: "id", Issuer: token.TrustedIssuer{AccessLifetime: 72 * time.Hour}},
}}

// device holds the tokens of one login, as the application's own parser would return them.
type device struct {
	access, refresh guard.Claims
	login           time.Time
}

// issue mints tokens. They have no sid if session is empty.
func (a application) issue(user, session string, login time.Time) device {
	sign := func(shape string, life time.Duration, key []byte) guard.Claims {
		now := time.Now().Truncate(time.Second)
		values := claims{
			"user": user, "random": rand.Text(), "login": login.Unix(), "earlier": now.Unix() - 1000,
			"iat": now.Unix(), "iatText": now.Format(time.RFC3339),
			"exp": now.Add(life).Unix(), "expText": now.Add(life).Format(time.RFC3339),
		}
		var c claims
		must(0, json.Unmarshal([]byte(os.Expand(shape, func(name string) string { return fmt.Sprint(values[name]) })), &c))
		if session != "" {
			c["sid"] = session
		}
		if a.keyPerUser {
			key = append([]byte(user), key...)
		}
		raw := must(jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString(key))
		return guard.Claims{Raw: raw, User: user, Session: session, IssuedAt: now, ExpiresAt: now.Add(life)}
	}
	d := device{access: sign(a.access, a.accessLife, secret), login: login}
	if a.secondSecret {
		d.refresh = sign(a.refresh, a.refreshLife, refreshSecret)
	} else if a.refresh != "" {
		d.refresh = sign(a.refresh, a.refreshLife, secret)
	}
	return d
}

// open returns a guard on a new list in memory.
func (a application) open(t *testing.T, cfg guard.Config, log *strings.Builder) *guard.Guard {
	if !cfg.OwnParser {
		cfg.Secret = secret
	}
	cfg.Lifetime, cfg.Logger = max(cfg.Lifetime, a.accessLife, a.refreshLife), slog.New(slog.NewTextHandler(log, nil))
	node := openMember(t, cluster.Config{Memory: &cluster.Memory{}, MaxLifetime: cfg.Lifetime})
	g := must(guard.New(t.Context(), node, cfg))
	t.Cleanup(func() { g.Close() })
	return g
}

func TestPublicApplications(t *testing.T) {
	for _, a := range applications {
		t.Run(a.source, func(t *testing.T) {
			synctest.Test(t, a.isToldTheCures)
			synctest.Test(t, func(t *testing.T) { a.worksOnceCured(t, rand.Text) })
			synctest.Test(t, func(t *testing.T) { a.worksOnceCured(t, func() string { return "" }) })
		})
	}
}

func (a application) isToldTheCures(t *testing.T) {
	var told strings.Builder
	g, login := a.open(t, guard.Config{}, &told), time.Now()
	for range 2 { // the login, and its first renewal
		d := a.issue("7", "", login)
		// To the guard, a token with an unknown key is a forgery. The cure is then in the error, and not in the log.
		if _, err := g.Check(t.Context(), d.access.Raw); a.keyPerUser {
			fmt.Fprintln(&told, err)
		}
		if _, err := g.CheckRefresh(t.Context(), d.refresh.Raw); a.secondSecret {
			fmt.Fprintln(&told, err)
		}
		time.Sleep(10 * time.Second)
	}
	for cure := range strings.FieldsSeq(a.told) {
		if !strings.Contains(told.String(), cure) {
			t.Errorf("the developer is not told of %s: %s", cure, &told)
		}
	}
}

func (a application) worksOnceCured(t *testing.T, newSession func() string) {
	if newSession() == "" {
		a.config.AllowMissing = []string{"sid"}
	}
	ctx, g := t.Context(), a.open(t, a.config, new(strings.Builder))
	check := func(c guard.Claims) error { return errOf(g.Check(ctx, c.Raw)) }
	logout := func(c guard.Claims) error { return g.LogoutToken(ctx, c.Raw) }
	if a.config.OwnParser {
		check = func(c guard.Claims) error { return g.CheckClaims(ctx, c) }
		logout = func(c guard.Claims) error { return g.LogoutClaims(ctx, c) }
	}
	expect := func(want error, devices ...device) {
		t.Helper()
		for _, d := range devices {
			if wantErr(t, check(d.access), want); a.refresh != "" {
				wantErr(t, errOf(g.CheckRefresh(ctx, d.refresh.Raw)), want)
				wantErr(t, check(d.refresh), token.ErrType)
			}
		}
	}
	login := func(user string) device {
		defer time.Sleep(time.Second)
		return a.issue(user, newSession(), time.Now())
	}
	phone, laptop, other := login("7"), login("7"), login("8")
	if expect(nil, phone); a.refresh != "" {
		wantErr(t, errOf(g.Rotate(ctx, phone.refresh.Raw)), nil)
	}
	renewed := a.issue("7", phone.access.Session, phone.login)
	expect(nil, renewed)

	wantErr(t, logout(renewed.access), nil)
	if wantErr(t, check(renewed.access), token.ErrRevoked); phone.access.Session != "" {
		expect(token.ErrRevoked, phone, renewed)
	}
	expect(nil, laptop, other)

	if a.config.OwnParser {
		wantErr(t, g.LogoutUser(ctx, "7"), nil)
	} else {
		want(t, call(g.LogoutEverywhere, "/", laptop.access.Raw), 200, "")
	}
	expect(token.ErrRevoked, phone, renewed, laptop)
	expect(nil, other, login("7"))
}
