package apiclient

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/base/userfile"
)

// Token is a token, with all else that its login has returned. The zero value is no token.
//
// Copies of a Token share their cookies, which accepting checks renew. It is safe for concurrent use.
type Token struct {
	value  string
	from   place   // The login's answer had the token here.
	places []place // Requests carry the token here.
	source string  // The source names the token in errors: "the token in line 3".

	fields      []field // These are the values for placeholders. The first at a place counts.
	credentials []field // These values of the login's answer may be tokens.
	secrets     []field // With --refresh, these values of that answer may be refresh tokens, whatever their names.
	isMadeUp    bool    // The probe has no login, so every placeholder gets a made-up value.

	omittedHeader string // The probe leaves out the --header of this name.

	jar               *jar
	original          []cookie // The jar had these cookies after the login.
	checksWithCookies bool     // Checks carry all cookies, and not only the token's.
	sharesCookies     bool     // All services get the cookies. Otherwise each gets only those that it has set.

	variants func() []Token // This function returns the same variants at each call. See [Client.variantsOf].
	way      string         // The way describes a variant. It is empty for the token itself.

	// part identifies a variant that is a part of the login. Unlike the way, it is the same for all logins, although
	// the names of their cookies may differ.
	part string
}

// isPart reports whether the token is a part of a login. Authorization then gets no other part.
func (t Token) isPart() bool { return t.part != "" }

// String says where the token came from, and never what it is.
func (t Token) String() string { return t.source }

// Equal reports whether both are the same token.
func (t Token) Equal(other Token) bool { return t.value == other.value }

// Expiry returns [ExpiryOf] the token, as checks have last renewed it.
func (t Token) Expiry() time.Time { return ExpiryOf(t.current()) }

// FirstExpiry returns [ExpiryOf] the token, as the API has first issued it.
func (t Token) FirstExpiry() time.Time { return ExpiryOf(t.value) }

// ExpiryOf returns the time in a JWT's claim exp, or the zero time. It verifies nothing.
func ExpiryOf(token string) time.Time {
	claims := jwt.MapClaims{}
	if _, _, err := jwt.NewParser().ParseUnverified(userfile.Token(token), claims); err != nil {
		return time.Time{}
	}
	exp, err := claims.GetExpirationTime()
	if err != nil || exp == nil {
		return time.Time{}
	}
	return exp.Time
}

// fillJar gives the token a copy of the cookies, and adds each cookie that must carry the token.
func (t *Token) fillJar(cookies *jar) {
	raw := t.value
	if strings.ContainsAny(raw, " ,") {
		raw = `"` + raw + `"`
	}
	var added []cookie
	for _, p := range t.places {
		if held, _ := findCookie(cookies.all(), p.name); p.kind == inCookie && held.value() != t.value {
			added = append(added, cookie{name: p.name, raw: raw})
		}
	}

	t.jar = cookies.with(added...)
	t.original = t.jar.all()
	t.checksWithCookies = t.isCookie()
	t.sharesCookies = t.isCookie()
}

// keep stores the cookies of an accepting check. A check without the login's other cookies may get anonymous ones in
// their place, and those must not replace them.
func (t Token) keep(changes []cookie) {
	if !t.checksWithCookies {
		changes = slices.DeleteFunc(changes, func(c cookie) bool {
			held, isHeld := findCookie(t.jar.all(), c.name)
			return isHeld && !t.isIn(held)
		})
	}
	t.jar.keep(changes)
}

// withoutToken returns the rest of the session, with a jar of its own.
func (t Token) withoutToken() Token {
	isToken := func(f field) bool { return f.value == t.value }
	cookies := slices.DeleteFunc(slices.Clone(t.jar.all()), t.isIn)
	return Token{
		fields:            slices.DeleteFunc(slices.Clone(t.fields), isToken),
		jar:               &jar{cookies: cookies},
		checksWithCookies: t.checksWithCookies,
		sharesCookies:     t.sharesCookies,
	}
}

// current returns the token, which a check may have renewed if it came in a cookie.
func (t Token) current() string {
	if held, exists := findCookie(t.jar.all(), t.from.name); exists && t.from.kind == inCookie {
		return held.value()
	}
	return t.value
}

// isRenewed reports whether checks have changed the cookies that they carry.
func (t Token) isRenewed() bool {
	usesCookies := t.isCookie() || t.from.kind == inCookie
	return usesCookies && !slices.Equal(t.jar.all(), t.original)
}

// rawValueOf returns a placeholder's value as the API has sent it.
func (t Token) rawValueOf(p place) (value string, exists bool) {
	switch {
	case t.isMadeUp:
		return madeUp, true
	case p == theToken:
		return t.current(), t.value != ""
	case p.kind == inCookie:
		if held, exists := findCookie(t.jar.all(), p.name); exists {
			return held.value(), true
		}
	}
	f, exists := findField(t.fields, p)
	return f.raw, exists
}

// valueOf returns a placeholder's value. It decodes a cookie, as a page's script does with Laravel's XSRF-TOKEN.
func (t Token) valueOf(p place) (value string, exists bool) {
	value, exists = t.rawValueOf(p)
	if p == theToken {
		p = t.from
	}
	if decoded, err := url.PathUnescape(value); err == nil && p.kind == inCookie {
		value = decoded
	}
	return value, exists
}

// lacks returns the first of the placeholders that has no value.
func (t Token) lacks(holes []place) (missing place, isMissing bool) {
	for _, hole := range holes {
		if _, exists := t.rawValueOf(hole); !exists {
			return hole, true
		}
	}
	return place{}, false
}

// isCookie reports whether requests carry the token in a cookie.
func (t Token) isCookie() bool {
	return slices.ContainsFunc(t.places, func(p place) bool { return p.kind == inCookie })
}

// isIn reports whether a cookie holds the token.
func (t Token) isIn(c cookie) bool { return t.isInCookie(c.name) || c.value() == t.current() }

func (t Token) isInCookie(name string) bool {
	return slices.Contains(t.places, place{kind: inCookie, name: name})
}
