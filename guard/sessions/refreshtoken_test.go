package sessions

import (
	"net/http"
	"testing"

	"rescind/token"
)

func FuzzRefreshToken(f *testing.F) {
	good := newRefreshToken().encode()
	for _, seed := range []string{good, good[:40], good + "=", good[:40] + "\r\n\r\n" + good[44:], "rsn_", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		parsed, err := parseRefreshToken(raw)
		switch {
		case err != nil && token.Status(err) != http.StatusUnauthorized:
			t.Errorf("the error %v has the status %d", err, token.Status(err))
		case err == nil && parsed.encode() != raw:
			t.Errorf("%q is a second spelling of %q", raw, parsed.encode())
		case err == nil && !isSessionID(parsed.sessionID()):
			t.Errorf("the session's ID is %q", parsed.sessionID())
		}
	})
}

// Stored rows and the tokens that clients hold must keep working, so these values never change.
func TestRefreshTokenFormat(t *testing.T) {
	first := refreshToken{family: [familyBytes]byte{1}, secret: [secretBytes]byte{2}}
	second := first.successor([]byte("salt"))
	got := [...]string{first.encode(), second.encode(), second.sessionID(), idEncoding.EncodeToString(second.hash())}
	want := [...]string{
		"rsn_AQAAAAAAAAAAAAAAAAAAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAp9GmlNZR",
		"rsn_AQAAAAAAAAAAAAAAAAAAAJ29t1wPSKwNgMxzeXZRDMdzz-uKsJNY9AODAUyzmqrznocl_LC6",
		"JS55RSSSCW4NCYNOYGA2OS3JJ4",
		"M52ZFXU5EYSE6YMGEZ2MUBKDCEIFSEBHSA2RNC42JU6KVDV2VLIA",
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
