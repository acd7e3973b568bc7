package access

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/parties"
	"rescind/token"
)

// minAdminToken is the minimum length of an admin token. 16 random bytes take 22 characters in base64, and 32 in hex.
const minAdminToken = 16

// admins authenticates administrators. The zero value admits nobody.
type admins struct {
	all   []knownAdmin // from Config.AdminToken and Config.Admins
	scope string       // Config.AdminScope

	// shortest and longest bound the lengths of the tokens that HasAdminToken finds inside a word. Both are 0 if there
	// is no token.
	shortest, longest int

	certificates *certificates // nil if no certificate grants access

	// on is true if the admin endpoints have, or once had, an administrator. They then answer 401 instead of 403, even
	// after the last administrator was removed.
	on bool
}

type knownAdmin struct {
	name   string
	digest [sha256.Size]byte
}

// operator is the name given to a caller that presents Config.AdminToken.
const operator = "admin"

func newAdmins(cfg Config, old *admins) (admins, error) {
	named, err := knownAdmins(cfg.Admins)
	if err != nil {
		return admins{}, err
	}
	certificates, err := newCertificates(cfg.AdminCertificates)
	if err != nil {
		return admins{}, err
	}
	next := admins{
		all: named, scope: cfg.AdminScope, certificates: certificates,
		on: old.on || cfg.AdminToken != nil || len(named) > 0 || cfg.AdminScope != "" || certificates != nil,
	}
	if cfg.AdminToken != nil {
		if err := checkAdminToken(cfg.AdminToken); err != nil {
			return admins{}, err
		}
		next.all = slices.Insert(named, 0, knownAdmin{operator, sha256.Sum256(cfg.AdminToken)})
		next.shortest, next.longest = len(cfg.AdminToken), len(cfg.AdminToken)
	}
	if len(named) > 0 { // A digest does not show the length of its token.
		next.shortest, next.longest = minAdminToken, max(next.longest, maxEmbeddedToken)
	}
	return next, nil
}

func checkAdminToken(secret []byte) error {
	if len(secret) < minAdminToken {
		return fmt.Errorf("httpapi: Config.AdminToken has %d bytes; use at least %d random ones", len(secret), minAdminToken)
	}
	if !isToken68(string(secret)) {
		return errors.New("httpapi: Config.AdminToken is not a valid bearer token; use letters, digits and -._~+/ " +
			"without spaces or line breaks")
	}
	return nil
}

func knownAdmins(list []parties.Admin) ([]knownAdmin, error) {
	known := make([]knownAdmin, len(list))
	seen := map[string]bool{operator: true}
	for i, admin := range list {
		digest, err := hex.DecodeString(admin.SHA256)
		switch {
		case admin.Name == "" || seen[admin.Name]:
			return nil, fmt.Errorf("httpapi: admin %d is named %.80q; give each admin a unique name other than %q",
				i+1, admin.Name, operator)
		case err != nil || len(digest) != sha256.Size:
			return nil, fmt.Errorf("httpapi: admin %.80q needs a SHA-256 digest of 64 hexadecimal digits; create one "+
				"with 'rescind keys hash --for admin'", admin.Name)
		}
		seen[admin.Name] = true
		known[i] = knownAdmin{admin.Name, [sha256.Size]byte(digest)}
	}
	return known, nil
}

// find returns the administrator whose token raw is. It hashes the token and compares it with all digests, so that
// the time reveals neither its length nor the place of the first difference.
func (ad *admins) find(raw string) (found knownAdmin, ok bool) {
	digest := sha256.Sum256([]byte(raw))
	for _, known := range ad.all {
		if subtle.ConstantTimeCompare(digest[:], known.digest[:]) == 1 {
			found, ok = known, true
		}
	}
	return found, ok
}

// token68Chars are the characters of a bearer token, apart from the padding at its end.
const token68Chars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/"

// isToken68 reports whether s has the syntax that RFC 6750 gives a bearer
// token.
func isToken68(s string) bool {
	s = strings.TrimRight(s, "=")
	return s != "" && strings.Trim(s, token68Chars) == ""
}

// AdminOnly returns a handler that calls next only for administrators who are within their rate limit. It accepts a
// token only in the Authorization header. Browsers never add that header by themselves, so another site cannot
// forge a request. Browsers do send client certificates by themselves, so a certificate is ignored on a
// cross-origin request.
func (ru *Rules) AdminOnly(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !ru.Administrators {
			problem.AdminOff.Write(w,
				"admin endpoints are not served on this listener; use the admin listener (admin.addr)")
			return
		}
		if !ru.admins.on {
			problem.AdminOff.Write(w,
				"this endpoint is disabled because the node has no administrator; set admin.token-file")
			return
		}
		name, challenge, ok := ru.Admin(r)
		if !ok {
			var err error
			if name, err = ru.scoped(r); err != nil && problem.OfNode(err) {
				problem.Write(w, err, adminRealm)
				return
			}
			ok = err == nil
		}
		if !ok {
			ru.RefusedAdmin(r)
			w.Header().Set("WWW-Authenticate", challenge)
			problem.Admin.Write(w, "send the admin token in a single Authorization: Bearer header")
			return
		}
		if !ru.MayGoOn(name) {
			TooMany(w)
			return
		}
		next(w, AsAdmin(r, name))
	}
}

// MayGoOn charges one request to the named administrator's rate limit, and reports whether the limit allows it.
func (ru *Rules) MayGoOn(name string) bool { return ru.adminLimit.allow(name) }

// AsAdmin returns a copy of r that is marked as a request of the named administrator.
func AsAdmin(r *http.Request, name string) *http.Request {
	r = WithCaller(r, name)
	return r.WithContext(rescind.AsAdministrator(r.Context()))
}

// WithCaller returns a copy of r that carries the caller's name, for [CallerOf].
func WithCaller(r *http.Request, name string) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, name))
}

type callerKey struct{}

// CallerOf returns the name of the administrator, client or receiver that made r. It returns "" if the caller
// presented only a token.
func CallerOf(r *http.Request) string {
	name, _ := r.Context().Value(callerKey{}).(string)
	return name
}

const (
	adminRealm     = "rescind-admin"
	adminChallenge = `Bearer realm="` + adminRealm + `"`
)

// scoped returns the subject of an access token whose scope makes its holder an
// administrator.
func (ru *Rules) scoped(r *http.Request) (name string, err error) {
	if ru.admins.scope == "" {
		return "", token.ErrScope
	}
	raw, err := ru.schemes.TokenOf(r.Header["Authorization"])
	if err != nil {
		return "", err
	}
	// Unlike Verify, VerifyFresh does not record the token as accepted. Its scope may still be wrong, and a refused token
	// must not narrow later logouts; see token/advice.go.
	verified, err := ru.verifier.VerifyFresh(r.Context(), raw, token.Freshness{})
	if err != nil {
		return "", err
	}
	if err := (token.Requirement{Scope: []string{ru.admins.scope}}).Check(verified); err != nil {
		return "", err
	}
	if verified.Token.Subject == "" {
		return "", token.ErrClaims // nobody to write into the audit log
	}
	return verified.Token.Issuer + " " + verified.Token.Subject, nil
}

// MayBeAdmin reports whether r has an administrator's credentials. It also reports true if r has an access token that
// the node cannot check right now.
func (ru *Rules) MayBeAdmin(r *http.Request) bool {
	if _, _, ok := ru.Admin(r); ok {
		return true
	}
	if !ru.Administrators {
		return false
	}
	_, err := ru.scoped(r)
	return err == nil || problem.OfNode(err)
}

// Admin returns the administrator whose token r carries, or else the one whose certificate r's connection
// presented. If there is none, challenge is the WWW-Authenticate header for the response. Admin ignores access
// tokens with Config.AdminScope, which [Rules.AdminOnly] accepts.
func (ru *Rules) Admin(r *http.Request) (name, challenge string, ok bool) {
	raw, err := token.Bearer(r)
	if err == nil && ru.Administrators {
		if admin, ok := ru.admins.find(raw); ok {
			return admin.name, "", true
		}
	}
	if name, bad := ru.Certified(r); bad == nil {
		return name, "", true
	}
	if errors.Is(err, token.ErrNoToken) {
		return "", adminChallenge, false // without credentials no error code is given
	}
	return "", adminChallenge + `, error="invalid_token"`, false
}

// RefusedAdmin counts a refused admin request. It logs at most one a second, so that guessing is visible but cannot
// fill the disk.
func (ru *Rules) RefusedAdmin(r *http.Request) {
	ru.stats.RefusedAdmins.Add(1)
	if now := time.Now().Unix(); ru.stats.refusalLogged.Swap(now) != now {
		ru.log.LogAttrs(r.Context(), slog.LevelWarn, "admin request refused",
			slog.String("endpoint", r.Pattern), slog.String("remote", ru.Remote(r)))
	}
}
