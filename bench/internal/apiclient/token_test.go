package apiclient

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// The claims of these tokens are {"n":1} and {"n":2}.
const (
	jwt1 = "eyJhbGciOiJIUzI1NiJ9.eyJuIjoxfQ.c2lnbmF0dXJl"
	jwt2 = "eyJhbGciOiJIUzI1NiJ9.eyJuIjoyfQ.c2lnbmF0dXJl"
)

var (
	expand = strings.NewReplacer("JWT1", jwt1, "JWT2", jwt2).Replace
	shrink = strings.NewReplacer(jwt1, "JWT1", jwt2, "JWT2").Replace
)

// carriedBy returns the headers with which a request carries the token in a login's answer, or the error.
func carriedBy(t *testing.T, d Description, body string, headers []string) string {
	c := &Client{login: new(Route), Check: new(Route)}
	if err := c.readCredentials(d); err != nil {
		t.Fatal(err)
	}
	a := Answer{body: []byte(expand(body)), header: http.Header{}}
	for _, line := range headers {
		name, value, _ := strings.Cut(expand(line), ": ")
		a.header.Add(name, value)
	}

	token, err := c.tokenIn(a, Token{})
	if err != nil {
		return shrink(err.Error())
	}
	request, err := c.newRequest(t.Context(), "http://api", c.Check, token)
	if err != nil {
		t.Fatal(err)
	}
	return shrink(fmt.Sprint(request.Header))
}

func TestTheTokenInAnAnswer(t *testing.T) {
	const asBearer = "map[Authorization:[Bearer JWT1]]"
	for _, c := range []struct {
		body     string
		headers  []string
		from, to string
		want     string
	}{
		{body: "JWT1\n", want: asBearer},
		{body: `"JWT1"`, want: asBearer},
		{body: "\uFEFF" + `{"token":"Bearer JWT1","version":"1.2.3","host":"api.example.com"}`, want: asBearer},
		{body: `{"access":"JWT1","refresh":"JWT2"}`, want: asBearer},
		{body: `{"access_token":"JWT1","id_token":"JWT2","refresh_token":"JWT2"}`, want: asBearer},
		{body: `{"Result":{"AccessToken":"JWT1","IdToken":"JWT2"}}`, want: asBearer},
		{body: `{"tokens":{"access":{"token":"JWT1"},"refresh":{"token":"JWT2"},"id":"JWT2"}}`, want: asBearer},
		{body: `{"valid_token":"JWT1","userIdToken":"JWT2"}`, want: asBearer},
		{body: `{"token":"JWT1","jwt":"JWT1"}`, want: asBearer},
		{body: "JWT1", headers: []string{"Set-Cookie: refresh_token=JWT2"}, want: asBearer},
		{body: "JWT1", to: "header:x-token", want: "map[X-Token:[JWT1]]"},
		{body: "JWT1", to: "cookie:jwt", want: "map[Cookie:[jwt=JWT1]]"},
		{body: `{"data":[{"key":"opaque"}]}`, from: "json:data.0.key", want: "map[Authorization:[Bearer opaque]]"},
		{body: `{"id_token":"JWT1","token":"JWT2"}`, from: "json:id_token", want: asBearer},

		{headers: []string{"Set-Cookie: s=JWT1; Secure", "Set-Cookie: csrf=x"}, want: "map[Cookie:[csrf=x; s=JWT1]]"},
		{headers: []string{"Set-Cookie: s=JWT1", "Set-Cookie: old=JWT2; Max-Age=0"}, want: "map[Cookie:[s=JWT1]]"},
		{headers: []string{`Set-Cookie: s="Bearer JWT1"`}, want: `map[Cookie:[s="Bearer JWT1"]]`},
		{headers: []string{"Set-Cookie: s=JWT1"}, to: "header:authorization", want: asBearer},
		{headers: []string{"Set-Cookie: id=opaque"}, from: "cookie:id", want: "map[Cookie:[id=opaque]]"},
		{headers: []string{"Authorization: Bearer JWT1"}, from: "header:authorization", want: asBearer},
		{body: "JWT1", headers: []string{"Set-Cookie: s=JWT1"}, want: "Authorization:[Bearer JWT1] Cookie:[s=JWT1]"},

		{headers: []string{"Set-Cookie: s.0=a", "Set-Cookie: s.1=b"}, from: "cookie:s", want: "Cookie:[s.0=a; s.1=b]"},
		{headers: []string{`Set-Cookie: s[a]={"b":"\054"}`}, from: "cookie:s[a]", want: `Cookie:[s[a]={"b":"\054"}]`},
		{headers: []string{"Set-Cookie: s=s%3Aa+b; Domain=example.com"}, from: "cookie:s", want: "Cookie:[s=s%3Aa+b]"},

		{body: `{"{\"password\":\"hunter2\"}":"JWT1","a":"JWT2"}`, want: "json:a, json:(hidden)"},
		{body: `{"a":"JWT1","9f86d081884c7d659a2f":"JWT2"}`, want: "json:(hidden), json:a"},
		{body: "<html>See example.com.</html>", want: "no token; the answer has no JWT"},
		{body: `{"refresh":"JWT1"}`, want: "no access token; the answer has a JWT at json:refresh."},
		{headers: []string{"X-Token: JWT1"}, want: "no access token; the answer has a JWT at header:X-Token."},
		{body: `{"a":"JWT1"}`, from: "json:b", want: "no token at --token-from json:b; the answer has a JWT at json:a"},
		{body: `{"a":"a\u0000b"}`, from: "json:a", want: "no token at --token-from json:a"},
		{body: `{"a":"JWT1"}`, headers: []string{"Set-Cookie: b=JWT2"}, want: "--token-from: json:a, cookie:b"},
		{body: `{"\u001b[2J":"JWT1","JWT1":"JWT2"}`, want: `--token-from: json:\x1b[2J, json:(hidden)`},
	} {
		got := carriedBy(t, Description{TokenFrom: c.from, TokenTo: c.to}, c.body, c.headers)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %v gives %s, want %s", c.body, c.headers, got, c.want)
		}
	}
}

func TestFilesOfTokens(t *testing.T) {
	const both = "JWT1 JWT2"
	for text, want := range map[string]string{
		"JWT1\nJWT2":                                         both,
		"\n  JWT1 \t\n\n\u00a0JWT2\u200b\n\n":                both,
		"# JWT2 is old\nJWT1\nJWT2\nJWT1\n":                  both,
		"\"JWT1\",\n'Bearer JWT2';\n":                        both,
		"Authorization: Bearer JWT1\nbearer JWT2":            both,
		"Test tokens\n\nuser;token\nada;JWT1\nbob;JWT2\n;\n": both,
		"Bearer first\nsecond\n":                             "first second",
		"1|first\n\"22|second\",\n":                          "1|first 22|second",
		"ada|JWT1\n| bob | JWT2 |":                           both,

		"":                                      "the file has no token",
		"JWT1\nnull\nJWT2":                      "line 2: it has no JWT",
		"JWT1\nJWT1 JWT2":                       "line 2 must have one token",
		"first\nsecond and more":                "line 2 must have one token",
		"JWT1\n" + jwt2[:25] + "\n" + jwt2[25:]: "line 2: a JWT is incomplete",
		`JWT1` + "\n" + `{"token":"JWT2"}`:      "line 2: a JWT is incomplete, or has other characters",
	} {
		tokens, err := parseTokens(expand(text), bearer)
		var values []string
		for _, token := range tokens {
			values = append(values, token.value)
		}

		got := shrink(strings.Join(values, " "))
		isRight := got == want || (err != nil && strings.HasPrefix(err.Error(), want))
		if !isRight {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
}

func FuzzTokens(f *testing.F) {
	f.Add(expand(`{"a":["JWT1"],"refresh":"JWT2"}`))
	f.Add(expand("token\n\"JWT1\",\nBearer JWT2"))
	f.Fuzz(func(t *testing.T, text string) {
		tokens, _ := parseTokens(text, bearer)
		if token, err := new(Client).tokenIn(Answer{body: []byte(text)}, Token{}); err == nil {
			tokens = append(tokens, token)
		}
		for _, token := range tokens {
			if !isSendable(token.value) {
				t.Errorf("no header can carry the token %q", token.value)
			}
		}
	})
}
