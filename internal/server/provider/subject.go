package provider

import (
	"slices"
	"strings"

	"rescind"
)

// subject is a subject identifier (RFC 9493), or a complex one of the Shared Signals Framework, section 3.3. Drafts
// used the name subject_type for the member format.
type subject struct {
	Format      string     `json:"format"`
	Draft       string     `json:"subject_type"`
	Iss         string     `json:"iss"`
	Sub         string     `json:"sub"`
	Jti         string     `json:"jti"`
	ID          string     `json:"id"`
	Email       string     `json:"email"`
	URI         string     `json:"uri"`
	Identifiers []*subject `json:"identifiers"`
	User        *subject   `json:"user"`
	Session     *subject   `json:"session"`
	Tenant      *subject   `json:"tenant"`
}

func (s *subject) format() string {
	if s.Format != "" {
		return s.Format
	}
	return strings.ReplaceAll(s.Draft, "-", "_")
}

// names holds the keys that a subject identifier refers to. A Key without an ID is absent.
type names struct{ session, subject, token rescind.Key }

// maxAliases bounds how many names of one subject count.
const maxAliases = 16

// named returns the keys that s refers to in an event from sender. There are several if s has several names, or may
// belong to several issuers.
func (r *Reader) named(sender string, s *subject) ([]names, error) {
	switch {
	case s.format() == "aliases":
		return r.aliases(sender, s)
	case s.format() == "jwt_id":
		owner, err := r.owner(sender, s.Iss)
		return one(names{token: rescind.Key{Scope: rescind.ScopeJTI, Issuer: owner, ID: s.Jti}}, err)
	case s.Session != nil:
		return r.session(sender, s)
	case s.User != nil: // a complex subject
		return r.named(sender, s.User)
	case s.format() == "iss_sub":
		owner, err := r.owner(sender, s.Iss)
		return one(names{subject: rescind.Key{Scope: rescind.ScopeSub, Issuer: owner, ID: s.Sub}}, err)
	}
	id := s.ID
	switch {
	case s.format() == "opaque":
	case s.format() == "email" && r.emailIsSubject:
		id = s.Email
	case s.format() == "email":
		return nil, refusal("invalid_request", "this node does not identify subjects by email (events.email)")
	default:
		return nil, refusal("invalid_request",
			"the subject must be iss_sub, opaque, email, jwt_id, aliases, or complex with one of these")
	}
	var all []names
	for _, owner := range r.owners(sender) {
		n, err := one(names{subject: rescind.Key{Scope: rescind.ScopeSub, Issuer: owner, ID: id}}, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, n...)
	}
	return all, nil
}

// aliases returns the keys of the identifiers that can be parsed. It fails if none can.
func (r *Reader) aliases(sender string, s *subject) (all []names, err error) {
	err = refusal("invalid_request", "aliases has no identifiers")
	for _, alias := range s.Identifiers[:min(len(s.Identifiers), maxAliases)] {
		if alias == nil || alias.format() == "aliases" { // RFC 9493, section 3.2.8
			return nil, refusal("invalid_request", "aliases contains nested aliases or null")
		}
		n, failure := r.named(sender, alias)
		if all = append(all, n...); failure != nil {
			err = failure
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, err
}

// session returns the session and the user that the complex subject s names. A session belongs to its user's issuer.
// Otherwise it belongs to the tenant, if that is an issuer's URI as in Rescind's own events, or else to the event's
// sender.
func (r *Reader) session(sender string, s *subject) ([]names, error) {
	owner := sender
	switch {
	case s.User != nil && s.User.format() == "iss_sub":
		owner = s.User.Iss
	case s.Tenant != nil && s.Tenant.format() == "uri":
		owner = s.Tenant.URI
	}
	if s.Session.format() != "opaque" || s.Session.ID == "" {
		return nil, refusal("invalid_request", "the session's format must be opaque")
	}
	owner, err := r.owner(sender, owner)
	n := names{session: rescind.Key{Scope: rescind.ScopeSID, Issuer: owner, ID: s.Session.ID}}
	if s.User != nil { // the session applies even if the user cannot be parsed
		if users, err := r.named(sender, s.User); err == nil && len(users) == 1 {
			n.subject = users[0].subject
		}
	}
	return one(n, err)
}

// one returns a list of only n. It fails if err is set, or if n is empty or has an invalid identifier.
func one(n names, err error) ([]names, error) {
	if err != nil {
		return nil, err
	}
	named := 0
	for _, key := range []rescind.Key{n.session, n.subject, n.token} {
		if key == (rescind.Key{}) {
			continue
		}
		if named++; key.Validate() != nil {
			return nil, refusal("invalid_request", "the subject is empty, or not an identifier")
		}
	}
	return []names{n}, nil
}

// owners returns the issuers that sender means if it names none. That is sender itself or, if it issues no tokens,
// every issuer for which it may speak.
func (r *Reader) owners(sender string) []string {
	others := r.settings[sender].EventSubjects
	if status, _ := r.verifier.Report().Issuer(sender); status.EventsOnly && len(others) > 0 {
		return others
	}
	return []string{sender}
}

// owner returns the issuer that sender calls name, if it may speak for it. Google ends its
// name with a slash in events, and without one in tokens.
func (r *Reader) owner(sender, name string) (string, error) {
	others := r.settings[sender].EventSubjects
	status, known := r.verifier.Report().Issuer(name)
	if known {
		name = status.Issuer // name may be an alias
	}
	if (name == sender || slices.Contains(others, name)) && !status.EventsOnly {
		return name, nil
	}
	for _, other := range others {
		if strings.TrimSuffix(other, "/") == strings.TrimSuffix(name, "/") {
			return other, nil
		}
	}
	if name == sender {
		return name, nil
	}
	return "", refusal("invalid_request", "the subject's issuer is not the event's issuer")
}
