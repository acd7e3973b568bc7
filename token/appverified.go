package token

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// OwnClaims are what an application's own parser has verified. guard.Claims describes the fields.
type OwnClaims struct {
	secret.Redacted[*OwnClaims]

	Raw                 string
	ID, User, Session   string
	IssuedAt, ExpiresAt time.Time
}

// maxOwnTokenBytes bounds OwnClaims.Raw. It is net/http's default limit for headers, and so lets an application's own
// parser take tokens that are too large for a Verifier.
const maxOwnTokenBytes = 1 << 20

func (c OwnClaims) validate() error {
	invalid := func(field, problem string) error {
		return &rescind.InvalidError{Field: "Claims." + field, Problem: problem}
	}
	tooLong := func(field string) error {
		return invalid(field, fmt.Sprint("must not exceed ", rescind.MaxIDLen, " bytes"))
	}

	if len(c.Raw) > maxOwnTokenBytes {
		return invalid("Raw", "must not exceed 1 MiB")
	}

	trimmed := strings.TrimSpace(c.Raw)
	scheme, _, _ := strings.Cut(c.Raw, " ")
	switch {
	case len(c.ID) > rescind.MaxIDLen:
		return tooLong("ID")
	case len(c.User) > rescind.MaxIDLen:
		return tooLong("User")
	case len(c.Session) > rescind.MaxIDLen:
		return tooLong("Session")
	case c.Raw == "":
		return invalid("Raw", "is empty; pass the token that you have verified")
	case strings.EqualFold(scheme, "Bearer"):
		return invalid("Raw", "starts with the word Bearer; pass only the token")
	case strings.HasPrefix(trimmed, "{") && strings.HasSuffix(trimmed, "}"):
		return invalid("Raw", "is JSON, which its holder can rewrite without breaking a signature; accept only the "+
			"compact form of a token")
	case c.ExpiresAt.Unix() <= 0:
		return invalid("ExpiresAt", "must be set, because a token without an expiry would outlive its logout")
	case c.IssuedAt.Unix() <= 0:
		return invalid("IssuedAt", "must be set; if the token does not state it, subtract its lifetime from its expiry")
	}
	return nil
}

// AppVerified is a token whose signature the application has verified. If its claims are invalid, its methods return
// that error.
type AppVerified struct {
	token      *signedToken
	ownSession string // the session that the token itself names
	err        error

	// written is the token in the caller's spelling. It is nil if that spelling has the same name as the result of
	// usualSpelling. Readers of the feed and older records have only the written name, so checks and logouts use both.
	written *AppVerified
}

// VerifiedByApp returns the token that c describes. It trusts that the application has verified the signature of
// issuer. The token gets the names that it would have in Verify, and those in c. Most programs call the methods of
// guard.Guard that take Claims instead.
func (v *Verifier) VerifiedByApp(issuer string, c OwnClaims) AppVerified {
	read := v.readSpellings(issuer, c)
	if read.err == nil {
		read.token.adoptSignedRotation(c.Raw)
	}
	return read
}

func (v *Verifier) readSpellings(issuer string, c OwnClaims) AppVerified {
	written, signingInput := v.readSpelling(issuer, c)
	if written.err != nil {
		return written
	}
	c.Raw = usualSpelling(c.Raw)
	if splitLeniently(c.Raw).SigningInput == signingInput {
		return written
	}

	usual, _ := v.readSpelling(issuer, c)
	if usual.err == nil && usual.token.contentID() != written.token.contentID() {
		usual.written = new(written)
	}
	return usual
}

// readSpelling reads one spelling of a token. The signing input may be the whole token, so an AppVerified does not
// keep it.
func (v *Verifier) readSpelling(issuer string, c OwnClaims) (_ AppVerified, signingInput string) {
	if err := c.validate(); err != nil {
		return AppVerified{err: err}, ""
	}
	v.settleNames()
	t := v.trust.Load().names.find(issuer)
	if t == nil || issuer == "" {
		return AppVerified{err: ErrUnknownIssuer}, ""
	}

	// A part that this package cannot read contributes no names.
	parts := splitLeniently(c.Raw)
	h, _ := jws.ParseHeader(parts.Header, v.config.MaxDepth)
	var cl claims
	cl.Claims, _ = jws.ReadClaims(parts.Payload, v.config.MaxDepth)
	isFatal := func(f jws.FlawedClaim) bool { return !f.Flaw.Tolerable && !t.ignores(f.Name, &cl.Claims) }
	if slices.ContainsFunc(cl.Flawed, isFatal) {
		cl = claims{}
	}
	cl.Iat = rescind.MillisOf(c.IssuedAt)
	cl.Exp = rescind.MillisOf(c.ExpiresAt)
	cl.Nbf = 0
	if err := t.canonicalize(&cl, h.Type, parts.Payload); err != nil {
		return AppVerified{err: err}, ""
	}

	a := v.describe(parts, h, &cl, new(jwks.Key), t)
	a.isAppVerified = true
	err := t.assignNames(&a.Verified, &cl, h.Type)
	if a.Type == TypeRefresh {
		a.rotation = a.sessionRotation(parts, &cl)
	} else { // A link or an access token stays valid beside newer refresh tokens of its session.
		a.rotation = a.ownRotation(parts)
	}

	a.addSuccessorSession(c.Raw)

	read := AppVerified{token: a, ownSession: a.Token.Session, err: err}
	a.addNames(c)
	a.addUnreadName(parts, &cl)
	return read, parts.SigningInput
}

// splitLeniently returns the parts of a JWT without its signature, however they are padded. A token of another format
// has no claims, and is its own signing input.
func splitLeniently(raw string) jws.Compact {
	decode := func(part string) []byte {
		decoded, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(part, "="))
		return decoded
	}

	raw = strings.TrimSpace(raw)
	parts := strings.SplitN(raw, ".", 4)
	isJWT := len(parts) == 3 && strict.FindClaim(decode(parts[0]), "alg") != nil
	if !isJWT {
		return jws.Compact{SigningInput: raw, Header: []byte("{}"), Payload: []byte("{}")}
	}
	return jws.Compact{SigningInput: parts[0] + "." + parts[1], Header: decode(parts[0]), Payload: decode(parts[1])}
}

// addNames makes the user and session of c the token's main ones. The token's own names still count.
func (v *Verified) addNames(c OwnClaims) {
	own := v.Token
	v.Token.Subject = cmp.Or(c.User, own.Subject)
	v.Token.Session = cmp.Or(c.Session, own.Session)

	if v.names == nil {
		v.names = &nameSet{issuers: v.issuer.issuerNames, ids: make([]name, 1)}
	}
	set := v.names
	set.ids[0].Token = v.Token
	set.ownSubject = new(own.Subject)

	displaced := rescind.Token{
		Subject: unless(v.Token.Subject, own.Subject),
		Session: unless(v.Token.Session, own.Session),
	}
	set.add(&set.ids, "standard", displaced)

	if id := unless(own.ID, c.ID); id != "" {
		// This lookup finds an administrator's revocation, and no other holder's logout.
		ordinary := rescind.Token{ID: id, IssuedAt: rescind.Narrowed + 1}
		set.ids = append(set.ids, name{Token: ordinary, label: "standard"})
	}
	v.allowNarrowing()
}

// verify checks the times and, as r says, the revocations. The caller has judged the token's purpose.
func (v AppVerified) verify(r verifyOptions) (*Verified, error) {
	if v.err != nil {
		return nil, v.err
	}

	r.relaxed.Types = []string{v.token.Type}
	r.relaxed.AnyAudience = true
	r.binding = bindingElsewhere
	verified, err := v.token.verifier.accept(new(Verified), v.token, &r)
	if err != nil {
		v.token.verifier.learnRefusal(v.token, &r, err)
		return nil, err
	}

	verified.signed = secret.Pointer[signedToken]{} // UntilRevoked cannot repeat this check.
	return verified, nil
}

// Verify is [Verifier.Verify] for this token.
func (v AppVerified) Verify() (*Verified, error) {
	if v.err != nil {
		return nil, v.err
	}
	v.token.verifier.noteIfProvesSettings(v.token)
	v.token.learnSigned()

	verified, err := v.verifySpellings()
	if err != nil {
		return nil, err
	}
	v.token.learnAccepted()
	return verified, nil
}

func (v AppVerified) verifySpellings() (*Verified, error) {
	if v.written != nil {
		if _, err := v.written.verify(verifyOptions{}); err != nil {
			return nil, err
		}
	}
	return v.verify(verifyOptions{})
}

// PlanLogout is [Verifier.PlanLogout] for this token.
func (v AppVerified) PlanLogout() LogoutPlan {
	if v.err != nil {
		return LogoutPlan{Err: v.err}
	}

	p := logoutPlanner{verifier: v.token.verifier}
	t, err := p.verifier.Planner().admitToLogOut(Inspection{}, v.verify)
	if err == errSignerRevoked {
		p.repeatSignerRevocation(t)
	}
	if err != nil {
		p.Err = err
		return p.LogoutPlan
	}

	p.Ends = t.Session().Scope
	err = p.endSession(t)
	if t.Token.Session != v.ownSession { // A check without the caller's claims must see the logout too.
		t.Token.Session = v.ownSession
		err = cmp.Or(err, p.endSession(t))
	}
	p.Err = cmp.Or(err, p.Err)

	// Skip the written name if the token is already revoked. Its holder could otherwise add a record for each spelling.
	if v.written != nil && !v.isRevoked() {
		for _, step := range v.written.PlanLogout().Steps {
			p.add(step)
		}
	}
	return p.LogoutPlan
}

// isRevoked reports whether the verifier has a Checker, and that Checker finds a revocation of the token.
func (v AppVerified) isRevoked() bool {
	c := v.token.verifier.config.Checker
	return c != nil && askList(c, &v.token.Verified) == rescind.Revoked
}

// Consume is [Verifier.Consume] for this token. It consumes no other token that has the same jti. Before it stores
// anything, it passes a valid token to admit, which may refuse the use.
func (v AppVerified) Consume(ctx context.Context, c Consumer, mode rescind.Mode, admit func(*Verified) error) error {
	var spellings []*Verified
	for s := &v; s != nil; s = s.written {
		t, err := s.verifyUnused()
		if err == nil {
			err = admit(t)
		}
		if err != nil {
			return err
		}
		spellings = append(spellings, t)
	}

	for _, t := range spellings {
		if err := t.verifier.consumeByContent(ctx, c, t, mode); err != nil {
			return problem.RefuseUse(err)
		}
	}
	return nil
}

// verifyUnused is verify, but distinguishes a consumed token from a revoked one.
func (v AppVerified) verifyUnused() (*Verified, error) {
	t, err := v.verify(verifyOptions{})
	if err == errRevoked {
		for _, f := range v.token.verifier.lookUps(&v.token.Verified) {
			if _, used := f.Record.Use(); used && f.Covers {
				return nil, problem.RefuseUse(ErrConsumed)
			}
		}
	}
	return t, err
}
