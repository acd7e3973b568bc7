package oauth

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"rescind/internal/server/wire"
	"rescind/token"
	"rescind/token/jwks"
	"rescind/token/signing"
)

const (
	// MetadataPath serves the authorization server's metadata (RFC 8414). ResourcePath serves an API's metadata,
	// which lists the issuers that it accepts (RFC 9728). The path of the issuer's or the API's URL may follow
	// each.
	MetadataPath = "/.well-known/oauth-authorization-server"
	ResourcePath = "/.well-known/oauth-protected-resource"

	// GlobalRevocationPath is the endpoint at which providers log a user out everywhere.
	GlobalRevocationPath = "/oauth2/global-token-revocation"
)

// Metadata holds the members of RFC 8414 section 2 that apply. There is no authorization endpoint, because users do
// not log in here.
type Metadata struct {
	Issuer    string   `json:"issuer"`
	JWKS      string   `json:"jwks_uri,omitempty"`
	Grants    []string `json:"grant_types_supported"`    // always present; omitting it implies two defaults
	Responses []string `json:"response_types_supported"` // required, and empty

	Token           string   `json:"token_endpoint,omitempty"`
	Authentication  []string `json:"token_endpoint_auth_methods_supported,omitempty"`
	TokenAlgorithms []string `json:"token_endpoint_auth_signing_alg_values_supported,omitempty"`
	ProofAlgorithms []string `json:"dpop_signing_alg_values_supported,omitempty"`

	Revocation           string   `json:"revocation_endpoint"`
	Revoking             []string `json:"revocation_endpoint_auth_methods_supported"`
	RevocationAlgorithms []string `json:"revocation_endpoint_auth_signing_alg_values_supported"`

	Introspection           string   `json:"introspection_endpoint"`
	Introspecting           []string `json:"introspection_endpoint_auth_methods_supported"`
	IntrospectionAlgorithms []string `json:"introspection_endpoint_auth_signing_alg_values_supported"`

	// See draft-parecki-oauth-global-token-revocation.
	GlobalRevocation string   `json:"global_token_revocation_endpoint"`
	GloballyRevoking []string `json:"global_token_revocation_endpoint_auth_methods_supported"`
}

// GetMetadata serves the list of endpoints for clients and APIs. Its URLs come from the settings and never from the
// request, because an attacker could poison a shared cache through the Host header.
func (e *Endpoints) GetMetadata(w http.ResponseWriter, r *http.Request) {
	name := e.Access.URL()
	base := strings.TrimSuffix(name, "/")
	confidential := []string{"client_secret_basic", "client_secret_post", "private_key_jwt"}
	all := append([]string{"none"}, confidential...)
	algorithms := jwks.Asymmetric()
	m := Metadata{
		Issuer:     name,
		Revocation: base + "/oauth2/revoke", Revoking: all, RevocationAlgorithms: algorithms,
		Introspection: base + "/oauth2/introspect", Introspecting: confidential, IntrospectionAlgorithms: algorithms,
		GlobalRevocation: base + GlobalRevocationPath,
		GloballyRevoking: []string{token.TypeGlobalRevocation, "client_secret_basic"},
	}
	if e.Issuer != nil || e.Signer != nil {
		m.JWKS = base + "/.well-known/jwks.json"
	}
	if e.Issuer != nil {
		m.Token, m.Grants = base+"/oauth2/token", []string{"refresh_token"}
		m.Authentication, m.TokenAlgorithms, m.ProofAlgorithms = all, algorithms, algorithms
	}

	served := servedMetadata{Metadata: m}
	if e.Signer != nil {
		served.AnswerAlgorithms = signing.Algorithms() // Clients keep the metadata, and a new key may use any of these.
	}
	wire.WriteWellKnown(w, r, MetadataPath, name, served)
}

// servedMetadata adds the member of RFC 9701 section 7. Without it, clients expect RS256 of a signed introspection.
type servedMetadata struct {
	Metadata
	AnswerAlgorithms []string `json:"introspection_signing_alg_values_supported,omitempty"`
}

// resourceMetadata are the members of RFC 9728 section 2 that a node knows.
type resourceMetadata struct {
	Resource string   `json:"resource"`
	Issuers  []string `json:"authorization_servers,omitempty"`
	Methods  []string `json:"bearer_methods_supported"`
}

// GetResource serves the metadata that tells clients where to get a token for the API that this node protects.
func (e *Endpoints) GetResource(w http.ResponseWriter, r *http.Request) {
	m := resourceMetadata{Resource: cmp.Or(e.Resource, e.Access.URL()), Methods: []string{"header"}}
	for _, i := range e.Verifier.Report().Issuers() {
		if !i.EventsOnly {
			m.Issuers = append(m.Issuers, i.Issuer)
		}
	}
	wire.WriteWellKnown(w, r, ResourcePath, m.Resource, m)
}

// ResourceMetadataURL returns the URL of the metadata of the API at resource (RFC 9728 section 3.1). It returns ""
// if resource is "". Otherwise resource must be an absolute URL without a query or fragment.
func ResourceMetadataURL(resource string) (string, error) {
	if resource == "" {
		return "", nil
	}
	u, err := url.Parse(resource)
	if err != nil || u.Scheme == "" || u.Host == "" || strings.ContainsAny(resource, `?#"\`) {
		return "", errors.New("use an absolute URL without query and fragment, such as https://api.example")
	}
	return u.Scheme + "://" + u.Host + ResourcePath + strings.TrimSuffix(u.EscapedPath(), "/"), nil
}
