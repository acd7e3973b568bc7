package client

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"rescind/internal/tokens/preset"
	"rescind/token"
)

// Where the entry expects the key.
const (
	secretFile    = "/etc/rescind/jwt.secret" // #nosec G101 -- a path
	publicKeyFile = "/etc/rescind/jwt.pem"
)

// print returns the entry, followed by what logouts cannot do for tokens like the verified sample.
func (s *suggestion) print(verified *token.Verified) string {
	var out entryPrinter
	out.comment("", "An entry for tokens.issuers. The sample's signature was not checked.")
	if s.library.Name != "" {
		out.comment("", fmt.Sprintf("The token looks like one of %s (preset: %s).", s.library.Title, s.library.Name))
	}
	if s.maxLifetime != 0 {
		out.comment("", "The token lives longer than the default allows. On every node, also set:")
		out.comment("", "  tokens.max-lifetime: "+yamlDuration(s.maxLifetime))
	}
	s.printIssuer(&out)
	s.printKey(&out)
	s.printClaims(&out)
	s.printMissing(&out, verified)
	for _, limit := range s.limits(verified) {
		out.WriteString("#\n")
		out.comment("", limit)
	}
	return out.String()
}

func (s *suggestion) printIssuer(out *entryPrinter) {
	e := s.entry
	if s.sample.identifiesUser(s.sample.text("iss")) && !e.AllowNoIss {
		out.comment("", "The token's iss is also its user, so it is not printed. Replace ISS with it.")
		e.Issuer = "ISS"
	}
	fmt.Fprintf(out, "- issuer: %s\n", yamlString(e.Issuer))
	out.field("allow-no-iss", e.AllowNoIss, "The token has no iss. Its revocations are stored under the name above.")
	whyAliases := "The issuer has this URL too."
	if s.issIsRoute() {
		whyAliases = "The token's iss is the URL of the route that minted it."
	}
	out.field("issuer-aliases", e.IssuerAliases, whyAliases)
	out.field("audience", e.Audience, "Check that this names your API.")
	out.field("allow-any-audience", e.AllowAnyAudience, "The token's aud names no API, so tokens for any API pass.")
	out.field("types", e.Types, "The header's typ is not a standard one.")
	out.field("algorithms", e.Algorithms, "")
}

func (s *suggestion) printKey(out *entryPrinter) {
	switch {
	case s.hasSecret():
		out.field("hs256-secret-file", secretFile, "Put the application's secret into this file.")
		out.option("hs256-secret-encoding: base64", "If the application decodes its secret from base64, add:")
		out.field("allow-short-secret", s.entry.AllowShortSecret, "The library generates a short secret.")
		if !s.entry.AllowShortSecret {
			out.option("allow-short-secret: true", "If the node reports that the secret is too short, add:")
		}
	case s.discoverable():
		out.option("jwks-file: "+publicKeyFile, "Keys are discovered at the issuer's URL. If it publishes none, add:")
	default:
		out.field("jwks-file", publicKeyFile, "Put the public key into this file, or set jwks-url instead.")
	}
}

func (s *suggestion) printClaims(out *entryPrinter) {
	e := s.entry
	out.field("subject-claim", e.SubjectClaim, "Check that this claim is unique to a user and never changes.")
	if other := s.sample.otherUserID(); other != "" && e.SubjectClaim == "" {
		out.option("subject-claim: "+yamlString(other), "The user is read from sub. If sub is not unique to a user, add:")
	}
	out.field("subject-prefix-claim", e.SubjectPrefixClaim, "Users of different kinds may have the same ID.")
	if tenant := s.sample.first(tenantClaims...); tenant != "" && e.SubjectPrefixClaim == "" {
		out.option("subject-prefix-claim: "+tenant, "If users of different tenants may have the same ID, add:")
	}
	out.field("session-claim", e.SessionClaim, "")
	out.field("client-claim", e.ClientClaim, "")
	out.field("require-claims", e.RequireClaims, "Other tokens with the same key are not access tokens.")
	out.field("refuse-claims", e.RefuseClaims, "These claims mark other tokens that the same key signs.")
	if len(e.RequireClaims)+len(e.RefuseClaims) == 0 {
		out.option("refuse-claims: [CLAIM]", "If the key also signs other tokens, such as password resets, add a claim "+
			"that only they have:")
	}
	out.field("allow-id-tokens", e.AllowIDTokens, "The token has a claim that usually marks an ID token or a logout "+
		"token. Check that it is an access token. With this field, ID tokens pass too, unless audience excludes them.")
	out.field("lenient-claims", e.LenientClaims, "Accepts numbers as IDs, null as absent, and times in quotes.")
	out.field("sender-constrained", e.SenderConstrained, "The token has cnf, so requests need a proof of its key.")
	if s.sample.has("auth_time") {
		out.option("auth-time: false", "If a new login can keep the old auth_time, as with single sign-on, add:")
	}
	out.field("issued-at-claim", e.IssuedAtClaim, "The token has no iat. Check that this claim is its time of issue.")
	out.field("issued-at-offset", e.IssuedAtOffset, "The issuer dates iat back by this much.")
	out.field("access-lifetime", e.AccessLifetime, "This is a GUESS from exp. Set it to the lifetime of your tokens. "+
		"A shorter value refuses fresh tokens and lets old ones escape \"log out everywhere\". A longer value "+
		"delays the next login after it.")
	out.field("allow-no-exp", e.AllowNoExp, "The token has no exp. It expires tokens.max-lifetime after it was issued.")
	out.field("refresh-window", e.RefreshWindow, "How long the application refreshes an expired token.")
}

// printMissing allows what the library's preset allows, and offers the rest as a comment.
func (s *suggestion) printMissing(out *entryPrinter, verified *token.Verified) {
	switch {
	case verified.Token.Subject == "" && !verified.IsOfMachine():
		out.option("allow-missing: [sub]", "The token names no user, so it gets 503. If bans may miss it, add:")
	case verified.Token.Session != "":
	case s.library.Name != "":
		out.field("allow-missing", preset.AllowMissing(s.library.Name), "The library gives refresh tokens no sid.")
	default:
		out.option("allow-missing: [sid]", "Refresh tokens without sid get 503. If clients send them to log out, add:")
	}
}

// limits returns a paragraph for each thing that a logout cannot do, with the claim that would fix it.
func (s *suggestion) limits(verified *token.Verified) (all []string) {
	if verified.Token.Subject == "" {
		all = append(all, `"Log out everywhere" and suspension cannot work, because no claim was found that names the `+
			"user. Add sub to the tokens, or set subject-claim.")
	}
	if s.sample.hasFixedSub() && s.entry.SubjectClaim == "" {
		all = append(all, `The token's sub looks like a fixed word. If all users share it, "log out everywhere" logs `+
			"out all of them. Put the user's ID into sub, or set subject-claim.")
	}
	if verified.Token.Session == "" {
		all = append(all, `"Log out this device" ends only the token that is presented, not its refresh token or the `+
			"tokens refreshed from it. Add sid, a random value that all tokens of one login share.")
	}
	if s.sample.first("jti", "uti") == "" {
		all = append(all, "A token can be revoked only by presenting it, and two logins within a second may get the "+
			"same token. Add jti, a random value for each token.")
	}
	if s.entry.AccessLifetime != 0 {
		all = append(all, `"Log out everywhere" must estimate when a token was issued. Add iat.`)
	}
	switch s.library.Refresh {
	case preset.RefreshJWT, preset.RefreshExpired:
		all = append(all, "The application's refresh route must ask /v1/check?require_type=refresh before it refreshes.")
	case preset.RefreshPrivate:
		all = append(all, `Rescind cannot check this issuer's refresh tokens. For "log out everywhere", end them at `+
			"the issuer too.")
	}
	return all
}

// entryPrinter writes the lines of the entry.
type entryPrinter struct{ strings.Builder }

// comment wraps text at 100 columns.
func (p *entryPrinter) comment(indent, text string) {
	for len(text) > 0 {
		line := text
		if width := 98 - len(indent); len(line) > width {
			line = line[:strings.LastIndexByte(line[:width+1], ' ')]
		}
		fmt.Fprintf(p, "%s# %s\n", indent, line)
		text = strings.TrimPrefix(text[len(line):], " ")
	}
}

// option writes a field that is commented out.
func (p *entryPrinter) option(line, comment string) {
	p.comment("  ", comment)
	p.comment("  ", line)
}

// field writes a field below its comment, unless the value is empty.
func (p *entryPrinter) field(name string, value any, comment string) {
	var text string
	switch value := value.(type) {
	case bool:
		if value {
			text = "true"
		}
	case string:
		if value != "" {
			text = yamlString(value)
		}
	case time.Duration:
		if value != 0 {
			text = yamlDuration(value)
		}
	case []string:
		for _, item := range value {
			text += ", " + yamlString(item)
		}
		if text != "" {
			text = "[" + text[len(", "):] + "]"
		}
	}
	if text != "" {
		p.comment("  ", comment)
		fmt.Fprintf(p, "  %s: %s\n", name, text)
	}
}

// plainYAML matches strings that need no quotes, also in a list.
var plainYAML = regexp.MustCompile(`^[A-Za-z/_][A-Za-z0-9/_.-]*$`)

// yamlString returns text as a YAML string. YAML's double quotes understand every escape that Go writes.
func yamlString(text string) string {
	if plainYAML.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.QuoteToASCII(text)
}

// yamlDuration formats a whole number of minutes.
func yamlDuration(d time.Duration) string {
	if d%time.Hour == 0 {
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dm", d/time.Minute)
}
