package jws

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/token/internal/names"
)

var encode = base64.RawURLEncoding.EncodeToString

// withPayload returns a token with these claims. Its signature is not checked here.
func withPayload(claims string) string {
	return encode([]byte(`{"alg":"HS256"}`)) + "." + encode([]byte(claims)) + "." + encode(make([]byte, 32))
}

func payload(more string) string {
	return `{"iss":"https://issuer.example","aud":"api","sub":"alice","iat":1800000000,"exp":1800003600` + more + `}`
}

// FuzzSplit: a token that is read has one spelling and one identity, also for a reader that is not strict.
func FuzzSplit(f *testing.F) {
	good := withPayload(payload(`,"jti":"id","sid":"s"`))
	for _, raw := range []string{"", "..", good, good + "=", good + "\n", strings.Repeat(".", 100)} {
		f.Add(raw)
	}
	f.Fuzz(checkOneSpelling)
}

// FuzzClaims feeds claims past the encoding, where a fuzzer seldom gets.
func FuzzClaims(f *testing.F) {
	for _, s := range []string{
		payload(""), payload(`,"jti":"a"`), payload(`,"jti":"\u0061"`), payload(`,"jti":null`), payload(`,"iſs":"x"`),
		payload(`,"x":[{"a":1e18}]`), `{}`, `{"exp":1.5}`, `{"aud":["a"]}`, `{"jti":"\ud83d\ude00"}`, `{"iat":0.0009}`,
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) { checkOneSpelling(t, withPayload(s)) })
}

func checkOneSpelling(t *testing.T, raw string) {
	c, err := Split(raw, len(raw))
	if err != nil {
		return
	}
	if again := encode(c.Header) + "." + encode(c.Payload) + "." + encode(c.Signature); again != raw {
		t.Fatalf("another spelling: %q", again)
	}
	cl, err := ParseClaims(c.Payload, names.DefaultMaxDepth)
	if err != nil || cl.NonStandard != nil {
		return
	}
	var lax struct{ Iss, Sub, Jti, Sid any }
	dec := json.NewDecoder(strings.NewReader(string(c.Payload)))
	dec.UseNumber()
	if err := dec.Decode(&lax); err != nil {
		t.Fatalf("encoding/json refuses what was accepted: %v", err)
	}
	// A claim that only this reader finds, such as Sid, is the application's own.
	differ := func(checked string, read any) bool { return checked != "" && read != checked }
	if differ(cl.Iss, lax.Iss) || differ(cl.Sub, lax.Sub) || differ(cl.JTI, lax.Jti) || differ(cl.SID, lax.Sid) {
		t.Fatalf("two identities: %+v, %+v", cl, lax)
	}
	for _, m := range []rescind.Millis{cl.Exp, cl.Iat, cl.Nbf, cl.AuthTime} {
		if m < 0 || m > duration.MaxUnix*1000+999 {
			t.Fatalf("time out of range: %d", m)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
