package httpapi

//lint:file-ignore SA1019 Deprecated names refer to each other.

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"rescind/cluster"
	"rescind/httpapi/forwardauth"
	"rescind/httpapi/provider"
	"rescind/httpapi/statuslist"
	"rescind/token"
)

// Archive is a Node whose revocations can be saved and merged again; *cluster.Node is one.
//
// Deprecated: Use [rescind/httpapi/admin.Archive].
type Archive interface {
	Backup(ctx context.Context, w io.Writer) (records int, err error)
	Restore(ctx context.Context, r io.Reader) (cluster.Restored, error)
}

// StatusList is a Token Status List that an API publishes.
//
// Deprecated: Use [statuslist.List].
type StatusList = statuslist.List

// DefaultStatusTTL is the default of Config.StatusTTL.
//
// Deprecated: Use [statuslist.DefaultTTL].
const DefaultStatusTTL = statuslist.DefaultTTL

// MaxStatusListSize bounds StatusList.Size.
//
// Deprecated: Use [statuslist.MaxSize].
const MaxStatusListSize = statuslist.MaxSize

// StatusListURI returns the URI of the list called name at a service whose Config.Name is base.
//
// Deprecated: Use [statuslist.URI].
func StatusListURI(base, name string) string { return statuslist.URI(base, name) }

// Question is what a proxy asks about one request.
//
// Deprecated: Use [forwardauth.Request].
type Question = forwardauth.Question

// Refusal is the answer of /v1/check to a token that was refused.
//
// Deprecated: Use [forwardauth.Denial].
type Refusal = forwardauth.Denial

// Judge checks a token as /v1/check does, and the metrics count it as one check. It writes no response; see
// [API.RefusalOf].
//
// Deprecated: Use [API.ForwardAuth] and [forwardauth.Authorizer.Authorize].
func (a *API) Judge(ctx context.Context, q Question) (*token.Verified, error) {
	return a.ForwardAuth().Authorize(ctx, forwardauth.Request{
		Header: http.Header{
			"Authorization": q.Authorization, token.VersionHeader: q.Version, token.MaxStalenessHeader: q.MaxStaleness,
		},
		Terms: func() (terms forwardauth.Terms, err error) {
			// Authorize also calls Terms when the token is missing. Question.Require must not be called then.
			r := &http.Request{URL: new(url.URL), Header: http.Header{"Authorization": q.Authorization}}
			_, missing := a.ForwardAuth().TokensOf(r)
			if missing == nil && q.Require != nil {
				terms.Requirement, err = q.Require()
			}
			return terms, err
		},
	})
}

// RefusalOf returns how /v1/check answers an error of Judge.
//
// Deprecated: Use [API.ForwardAuth] and [forwardauth.Authorizer.DenialOf].
func (a *API) RefusalOf(ctx context.Context, err error) Refusal {
	return a.ForwardAuth().DenialOf(ctx, err)
}

// WriteIdentity sets the headers for subject, session and token ID. A header is empty if the token lacks the claim.
//
// Deprecated: Use [API.ForwardAuth] and [forwardauth.Authorizer.Identify].
func WriteIdentity(h http.Header, verified *token.Verified) {
	all := http.Header{}
	new(forwardauth.Authorizer).Identify(all, verified)
	for _, name := range []string{"X-Auth-Subject", "X-Auth-Session", "X-Auth-Token-Id"} {
		h[name] = all[name]
	}
}

// providers returns c.Providers together with the entries of the deprecated fields that it replaces.
func (c Config) providers() map[string]provider.Settings {
	all := make(map[string]provider.Settings)
	maps.Copy(all, c.Providers)
	for _, field := range []map[string][]string{c.LogoutAudience, c.EventAudience, c.EventSubjects} {
		for issuer := range field {
			s := c.Providers[issuer]
			s.LogoutAudience = slices.Concat(s.LogoutAudience, c.LogoutAudience[issuer])
			s.EventAudience = slices.Concat(s.EventAudience, c.EventAudience[issuer])
			s.EventSubjects = slices.Concat(s.EventSubjects, c.EventSubjects[issuer])
			all[issuer] = s
		}
	}
	return all
}
