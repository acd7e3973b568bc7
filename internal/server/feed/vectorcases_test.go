package feed

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"rescind"
)

// vectorCase is the source of one vector. The cases spell out their names as doc.go does, without
// the verifier's code, so that they fail when the page and the verifier differ.
type vectorCase struct {
	name     string
	verdict  string
	settings settings
	header   string // holds the members beside alg; "" stands for kid and the typ at+jwt.
	claims   string // holds the members beside iss and exp.
	revoked  []revokedName
}

const (
	// thisToken stands for the identifier that is derived from the text of the case's token.
	thisToken = "(this token)"

	// thisContent stands for the narrow name that is derived from the claims of the case's token.
	thisContent = "(this content)"

	// successor stands for the session that a renewal derives from the text of the case's token.
	successor = "(successor)"

	// list stands for the URL of a status list of the case's issuer.
	list = "(list)"

	// alias stands for the iss of a case whose issuer has an alias. Such a case gives the alias as a path.
	alias = "(alias)"

	// standIn stands for the issuer name of the stand-ins of the case's issuer.
	standIn = "(stand-in)"

	issued   rescind.Millis = 1_800_000_000_000
	loggedIn rescind.Millis = 1_799_999_000_000
	renewed  rescind.Millis = 1_799_999_500_000
)

// vector gives the case an issuer of its own, so that all cases can share one node.
func (c vectorCase) vector() vector {
	sum := sha256.Sum256([]byte(c.name))
	issuer := fmt.Sprintf("https://login.example/%x", sum[:4])
	listURL := issuer + "/status"
	header := `{"alg":"EdDSA",` + cmp.Or(c.header, `"kid":"key-1","typ":"at+jwt"`) + `}`
	claims := fmt.Sprintf(`{"iss":%q,"exp":%d,%s}`, issuer, vectorsExpire/1000, c.claims)
	aliasURL := issuer + "/api/login"
	switch {
	case c.settings.AllowNoIss:
		claims = strings.Replace(claims, fmt.Sprintf(`"iss":%q,`, issuer), "", 1)
	case c.settings.IssuerAliases != nil:
		claims = strings.Replace(claims, issuer, aliasURL, 1)
	}
	if c.settings.IssuerAliases != nil {
		c.settings.IssuerAliases = []string{issuer + c.settings.IssuerAliases[0]}
	}
	claims = strings.ReplaceAll(claims, list, listURL)
	signed := encode([]byte(header)) + "." + encode([]byte(claims))
	v := vector{
		Name: c.name, Issuer: c.settings, Verdict: c.verdict, Revocations: []revokedName{},
		Token: signed + "." + encode(ed25519.Sign(signer, []byte(signed))),
	}
	v.Issuer.Issuer = issuer
	if c.settings.PublishedLists != nil {
		v.Issuer.PublishedLists = []string{listURL}
	}
	standInName := "urn:rescind:stand-in:" + strings.TrimPrefix(derived(issuer), rescind.DerivedIDPrefix)
	for _, r := range c.revoked {
		r.Issuer = strings.NewReplacer(list, listURL, alias, aliasURL, standIn, standInName).Replace(cmp.Or(r.Issuer, issuer))
		r.ID = strings.ReplaceAll(cmp.Or(r.ID, r.Issuer), thisToken, derived(signed))
		r.ID = strings.ReplaceAll(r.ID, thisContent, derived("content\x00"+claims))
		r.ID = strings.ReplaceAll(r.ID, successor, fmt.Sprintf("%x", sha256.Sum256([]byte(v.Token))))
		v.Revocations = append(v.Revocations, r)
	}
	return v
}

func derived(name string) string {
	sum := sha256.Sum256([]byte(name))
	return "\x00sha256:" + encode(sum[:])
}

func ever(scope, id string) []revokedName { return upTo(0, scope, id) }

func upTo(at rescind.Millis, scope, id string) []revokedName {
	return []revokedName{{Scope: scope, ID: id, IssuedBefore: at}}
}

// allBut returns the 33 names that end all sessions of a subject but one.
func allBut(at rescind.Millis, subject, session string) []revokedName {
	except := derived("except\x00" + subject)
	sum := sha256.Sum256([]byte(session))
	names := upTo(at, "jti", except)
	for i := range 32 {
		otherBit := int(sum[i/8]>>(i%8)&1) ^ 1
		names = append(names, upTo(at, "jti", fmt.Sprintf("%s.%d", except, 2*i+otherBit))...)
	}
	return names
}

func vectorCases() []vectorCase {
	return slices.Concat(standardCases(), timeCases(), claimSettingCases(), sessionCases(), statusCases(),
		libraryCases(), narrowedCases())
}

// narrowedCases leaves the siblings of a token to logoutVectors.
func narrowedCases() []vectorCase {
	var none settings
	narrowed := func(jti, id string, at rescind.Millis) []revokedName {
		return append(upTo(rescind.Narrowed, "jti", jti), upTo(at, "jti", id)...)
	}
	return []vectorCase{
		{"narrowed, this content", "revoked", none, "", standard, narrowed("t1", thisContent, 0)},
		{"narrowed, dated", "revoked", none, "", standard, narrowed("t1", derived("dated\x00t1"), issued)},
	}
}

const (
	iat      = `"iat":1800000000,`
	standard = iat + `"jti":"t1","sid":"s1","sub":"ada","client_id":"shop"`
)

func standardCases() []vectorCase {
	var none settings
	return []vectorCase{
		{"nothing revoked", "valid", none, "", standard, nil},
		{"no session, and its successor's", "revoked", none, "", iat + `"sub":"ada"`, ever("sid", successor)},
		{"a session, and a successor's", "valid", none, "", standard, ever("sid", successor)},
		{"jti", "revoked", none, "", standard, ever("jti", "t1")},
		{"sid", "revoked", none, "", standard, ever("sid", "s1")},
		{"sub", "revoked", none, "", standard, upTo(issued, "sub", "ada")},
		{"client_id", "revoked", none, "", standard, ever("client_id", "shop")},
		{"kid", "revoked", none, "", standard, ever("kid", signerID)},
		{"iss", "revoked", none, "", standard, upTo(issued, "iss", "")},
		{"the value in another scope", "valid", none, "", standard, ever("sid", "t1")},
		{"the name at another issuer", "valid", none, "", standard,
			[]revokedName{{Scope: "jti", Issuer: "https://other.example", ID: "t1"}}},
		{"no jti", "revoked", none, "", iat + `"sub":"ada"`, ever("jti", thisToken)},
		{"no jti, another token revoked", "valid", none, "", iat + `"sub":"ada"`, ever("jti", derived("a.b"))},
		{"no jti, spaces in the JSON", "revoked", none, "", iat + ` "sub" : "\u0061da" `, ever("jti", thisToken)},
		{"a jti replaces the derived name", "valid", none, "", standard, ever("jti", thisToken)},
		{"azp", "revoked", none, "", iat + `"azp":"app"`, ever("client_id", "app")},
		{"client_id hides azp", "valid", none, "", standard + `,"azp":"app"`, ever("client_id", "app")},
		{"the key's kid, none in the header", "revoked", none, `"typ":"JWT"`, standard, ever("kid", signerID)},
		{"an escaped identifier", "revoked", none, "", iat + `"sid":"\u00e9\ud83d\ude00"`,
			ever("sid", "\u00e9\U0001f600")},
		{"no Unicode normalization", "valid", none, "", iat + `"sid":"e\u0301"`, ever("sid", "\u00e9")},
		{"a number in sub", "malformed", none, "", iat + `"sub":7`, nil},
		{"null in jti", "malformed", none, "", iat + `"jti":null`, nil},
		{"an empty sid", "malformed", none, "", iat + `"sid":""`, nil},
	}
}

func timeCases() []vectorCase {
	const (
		login     = standard + `,"auth_time":1799999000`
		session   = login + `,"urn:rescind:login":1799999000500`
		postdated = standard + `,"urn:rescind:login":1800000005000`
	)
	var none settings
	seconds, authTime := settings{Precision: 1}, settings{AuthTime: new(true)}
	ada := func(at rescind.Millis) []revokedName { return upTo(at, "sub", "ada") }
	return []vectorCase{
		{"issued after the logout", "valid", none, "", standard, ada(issued - 1)},
		{"no iat", "revoked", none, "", `"sub":"ada"`, ada(loggedIn)},
		{"iat is rounded down", "revoked", none, "", `"iat":1800000000.0019999999,"sub":"ada"`, ada(issued + 1)},
		{"iat has milliseconds", "valid", none, "", `"iat":1800000000.002,"sub":"ada"`, ada(issued + 1)},
		{"iat in quotes", "malformed", none, "", `"iat":"1800000000"`, nil},
		{"precision, the same second", "valid", seconds, "", standard, ada(issued + 998)},
		{"precision, the end of the second", "revoked", seconds, "", standard, ada(issued + 999)},
		{"precision, iat with a fraction", "revoked", seconds, "", `"iat":1800000000.5,"sub":"ada"`, ada(issued + 500)},
		{"precision, no iat", "revoked", seconds, "", `"sub":"ada"`, ada(loggedIn)},
		{"auth_time without the setting", "revoked", none, "", login, ada(loggedIn)},
		{"auth-time false", "valid", settings{AuthTime: new(false)}, "", login, ada(loggedIn)},
		{"auth_time in seconds beside 1ms", "valid", settings{Precision: 0.001}, "", login, ada(loggedIn + 998)},
		{"auth-time", "revoked", authTime, `"typ":"JWT"`, login, ada(loggedIn)},
		{"auth-time, a later login", "valid", authTime, "", login, ada(loggedIn - 1)},
		{"auth-time, no auth_time", "valid", authTime, "", standard, ada(loggedIn)},
		{"auth-time, auth_time 0", "valid", authTime, "", standard + `,"auth_time":0`, ada(loggedIn)},
		{"auth-time, iat is earlier", "revoked", authTime, "", standard + `,"auth_time":1800000005`, ada(issued)},
		{"auth-time with precision", "valid", settings{AuthTime: new(true), Precision: 1}, "", login, ada(loggedIn + 998)},
		{"a session from the logout's second", "valid", none, "", session, ada(loggedIn + 499)},
		{"a session from the logout's millisecond", "revoked", none, "", session, ada(loggedIn + 500)},
		{"a session with precision", "revoked", seconds, "", session, ada(loggedIn + 500)},
		{"a session with auth-time false", "revoked", settings{AuthTime: new(false)}, "", session, ada(loggedIn + 500)},
		{"a session's login after iat", "valid", none, "", postdated, ada(issued + 998)},
		{"a session's login after the second of iat", "revoked", none, "", postdated, ada(issued + 999)},
		{"a session's login without iat", "revoked", none, "", `"sub":"ada","urn:rescind:login":1800000000500`,
			ada(loggedIn)},
		{"a session's login with a fraction", "malformed", none, "", login + `,"urn:rescind:login":1799999000.5`, nil},
	}
}

func claimSettingCases() []vectorCase {
	const renamed = standard + `,"session_id":"s2","uid":"u2","app":"c2"`
	all := settings{SessionClaim: "session_id", SubjectClaim: "uid", ClientClaim: "app"}
	nested := settings{SessionClaim: "https://example.com/ctx.session.id"}
	return []vectorCase{
		{"claim settings, nothing revoked", "valid", all, "", renamed, nil},
		{"session-claim", "revoked", all, "", renamed, ever("sid", "s2")},
		{"subject-claim", "revoked", all, "", renamed, upTo(issued, "sub", "u2")},
		{"subject-claim, a later token", "valid", all, "", renamed, upTo(issued-1, "sub", "u2")},
		{"client-claim", "revoked", all, "", renamed, ever("client_id", "c2")},
		{"sid beside session-claim", "revoked", all, "", renamed, ever("sid", "s1")},
		{"sub beside subject-claim", "revoked", all, "", renamed, upTo(issued, "sub", "ada")},
		{"sub beside subject-claim, a later token", "valid", all, "", renamed, upTo(issued-1, "sub", "ada")},
		{"client_id beside client-claim", "revoked", all, "", renamed, ever("client_id", "shop")},
		{"azp beside client-claim", "revoked", all, "", iat + `"azp":"c1","app":"c2"`, ever("client_id", "c1")},
		{"session-claim is absent", "revoked", all, "", standard, ever("sid", "s1")},
		{"session-claim is null", "valid", all, "", standard + `,"session_id":null`, nil},
		{"the claim without the setting", "valid", settings{}, "", renamed, ever("sid", "s2")},
		{"a number as subject", "revoked", all, "", iat + `"uid":9007199254740993`,
			upTo(issued, "sub", "9007199254740993")},
		{"a negative number as session", "revoked", all, "", iat + `"session_id":-7`, ever("sid", "-7")},
		{"a fraction as subject", "malformed", all, "", iat + `"uid":7.0`, nil},
		{"a number beyond 64 bits", "malformed", all, "", iat + `"uid":9223372036854775808`, nil},
		{"true as session", "malformed", all, "", iat + `"session_id":true`, nil},
		{"a path with dots in a name", "revoked", nested, "",
			iat + `"https://example.com/ctx":{"session":{"id":"s2"}}`, ever("sid", "s2")},
		{"the whole path comes first", "valid", settings{SessionClaim: "a.b"}, "",
			iat + `"a":{"b":"s2"},"a.b":"s3"`, ever("sid", "s2")},
		{"the second of two claims", "revoked", settings{SubjectClaim: "id or userId"}, "",
			iat + `"id":null,"userId":"7"`, upTo(issued, "sub", "7")},
		{"the first of two claims counts", "valid", settings{SubjectClaim: "id or userId"}, "",
			iat + `"userId":"7","id":8`, upTo(issued, "sub", "7")},
		{"a claim in another letter case", "valid", settings{}, "", iat + `"Sid":"7"`, ever("sid", "7")},
		{"a later dot of the path", "revoked", settings{SessionClaim: "a.b.c"}, "",
			iat + `"a":{"x":1},"a.b":{"c":"s2"}`, ever("sid", "s2")},
	}
}

func libraryCases() []vectorCase {
	noIss, lenient := settings{AllowNoIss: true}, settings{LenientClaims: true}
	exact, below := settings{IssuerAliases: []string{"/api/login"}}, settings{IssuerAliases: []string{"/*"}}
	prefix := settings{SubjectPrefixClaim: "prv", SubjectClaim: "uid"}
	claim, offset := settings{IssuedAtClaim: "orig_iat"}, settings{IssuedAtOffset: 300}
	lifetime := settings{AccessLifetime: 3600}
	const tenant, ada = standard + `,"prv":"a:%","uid":"u2"`, `"sub":"ada"`
	return []vectorCase{
		{"no iss, nothing revoked", "valid", noIss, "", standard, nil},
		{"no iss", "revoked", noIss, "", standard, ever("sid", "s1")},
		{"an alias", "revoked", exact, "", standard, ever("jti", "t1")},
		{"a URL below an alias, nothing revoked", "valid", below, "", standard, nil},
		{"a URL below an alias", "revoked", below, "", standard, upTo(issued, "sub", "ada")},
		{"a name under the alias", "revoked", below, "", standard, []revokedName{{Scope: "sid", Issuer: alias, ID: "s1"}}},
		{"the alias itself", "revoked", exact, "", standard, []revokedName{{"iss", alias, "", issued}}},
		{"an alias that the token does not name", "revoked", settings{AllowNoIss: true, IssuerAliases: exact.IssuerAliases},
			"", standard, []revokedName{{Scope: "sid", Issuer: alias, ID: "s1"}}},
		{"a stand-in subject", "revoked", settings{SubjectClaim: "uid"}, "", standard,
			[]revokedName{{"sub", standIn, "ada", issued}}},
		{"sub is no stand-in beside subject-claim", "valid", prefix, "", tenant,
			[]revokedName{{"sub", standIn, "ada", issued}}},
		{"a stand-in session", "revoked", settings{SessionClaim: "device"}, "", standard,
			[]revokedName{{Scope: "sid", Issuer: standIn, ID: "s1"}}},
		{"a stand-in for a subject with a prefix", "revoked", settings{SubjectPrefixClaim: "prv"}, "", standard,
			[]revokedName{{"sub", standIn, "ada", issued}}},
		{"a colon without a prefix", "revoked", prefix, "", iat + `"sub":"a:b"`, upTo(issued, "sub", ":a:b")},
		{"lenient forms, nothing revoked", "valid", lenient, "", `"iat":null,"sub":7,"jti":null,"sid":""`, nil},
		{"a lenient number", "revoked", lenient, "", iat + `"sub":18446744073709551615`,
			upTo(issued, "sub", "18446744073709551615")},
		{"a lenient fraction", "malformed", lenient, "", iat + `"sub":7.5`, nil},
		{"a lenient time", "valid", lenient, "", ada + `,"iat":"1800000000"`, upTo(issued-1, "sub", "ada")},
		{"a lenient exponent", "valid", lenient, "", ada + `,"iat":1.8E9`, upTo(issued-1, "sub", "ada")},
		{"an object in sub", "valid", settings{SubjectClaim: "sub.id"}, "", iat + `"sub":{"id":7}`, nil},
		{"subject-prefix-claim", "revoked", prefix, "", tenant, upTo(issued, "sub", "a%3A%25:u2")},
		{"another prefix", "valid", prefix, "", tenant, upTo(issued, "sub", "b:u2")},
		{"the subject without its prefix", "revoked", prefix, "", tenant, upTo(issued, "sub", "u2")},
		{"sub with the prefix", "revoked", prefix, "", tenant, upTo(issued, "sub", "a%3A%25:ada")},
		{"issued-at-claim", "valid", claim, "", ada + `,"orig_iat":1800000000`, upTo(issued-1, "sub", "ada")},
		{"issued-at-claim before iat", "revoked", claim, "", standard + `,"orig_iat":1799999000`,
			upTo(loggedIn, "sub", "ada")},
		{"issued-at-offset", "revoked", offset, "", ada + `,"iat":1799999700`, upTo(issued, "sub", "ada")},
		{"issued-at-offset, a later token", "valid", offset, "", ada + `,"iat":1799999700`, upTo(issued-1, "sub", "ada")},
		{"access-lifetime", "revoked", lifetime, "", ada, upTo(issued, "sub", "ada")},
		{"access-lifetime, a later token", "valid", lifetime, "", ada, upTo(issued-1, "sub", "ada")},
	}
}

func sessionCases() []vectorCase {
	const (
		login   = standard + `,"auth_time":1799999000`
		kept    = login + `,"urn:rescind:session_iat":1799999500`
		only    = login + `,"urn:rescind:client_session":true`
		renamed = `,"session_id":"s2","uid":"u2","app":"c2"`
	)
	own := settings{AuthTime: new(true)}
	all := settings{AuthTime: new(true), SessionClaim: "session_id", SubjectClaim: "uid", ClientClaim: "app"}
	logins := derived("logins\x00ada")
	atClient := derived("\x00\x00\x00\x00\x00\x00\x00\x03adashop")
	others := allBut(loggedIn, "ada", "s0")
	return []vectorCase{
		{"a kept session", "valid", own, "", kept, upTo(renewed-1, "sub", "ada")},
		{"a kept session, a later logout", "revoked", own, "", kept, upTo(renewed, "sub", "ada")},
		{"logins", "revoked", own, "", kept, upTo(loggedIn, "jti", logins)},
		{"logins, a later login", "valid", own, "", kept, upTo(loggedIn-1, "jti", logins)},
		{"logins, no session_iat", "valid", own, "", login, upTo(loggedIn, "jti", logins)},
		{"logins, without auth-time", "valid", settings{}, "", kept, upTo(issued, "jti", logins)},
		{"logins, subject-claim", "revoked", all, "", kept + renamed, upTo(loggedIn, "jti", derived("logins\x00u2"))},
		{"client session", "revoked", own, "", only, upTo(loggedIn, "jti", atClient)},
		{"client session, a later login", "valid", own, "", only, upTo(loggedIn-1, "jti", atClient)},
		{"client session, not marked", "valid", own, "", login, upTo(issued, "jti", atClient)},
		{"client session, without auth-time", "revoked", settings{}, "", only, upTo(issued, "jti", atClient)},
		{"client session, azp", "revoked", own, "", iat + `"sub":"ada","azp":"shop","urn:rescind:client_session":true`,
			upTo(issued, "jti", atClient)},
		{"client session, claim settings", "revoked", all, "", only + renamed,
			upTo(loggedIn, "jti", derived("\x00\x00\x00\x00\x00\x00\x00\x02u2c2"))},
		{"all but another session", "revoked", own, "", login, others},
		{"all but this session", "valid", own, "", login, allBut(loggedIn, "ada", "s1")},
		{"all but one, a later login", "valid", own, "", login, allBut(loggedIn-1, "ada", "s0")},
		{"all but one, only the halves", "valid", own, "", login, others[1:]},
		{"all but one, typ JWT", "valid", own, `"typ":"JWT"`, login, others},
		{"all but one, typ as a media type", "revoked", own, `"typ":"application/AT+JWT"`, kept, others},
		{"all but one, subject-claim", "revoked", all, "", login + renamed, allBut(loggedIn, "u2", "s1")},
	}
}

func statusCases() []vectorCase {
	const listed = standard + `,"status":{"status_list":{"idx":42,"uri":"` + list + `"}}`
	published := settings{PublishedLists: []string{list}}
	entry := func(index string) []revokedName { return []revokedName{{Scope: "jti", Issuer: list, ID: index}} }
	return []vectorCase{
		{"status list entry", "revoked", published, "", listed, entry("42")},
		{"another status list entry", "valid", published, "", listed, entry("43")},
		{"a status list that is not published", "valid", settings{}, "", listed, entry("42")},
		{"a status of another kind", "valid", published, "", standard + `,"status":"active"`, entry("42")},
	}
}
