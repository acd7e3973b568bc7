package jwks

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"rescind/internal/network/netpolicy"
)

var metadataDocument = netpolicy.Document{
	Name: "the issuer's metadata", Accept: "application/json", MaxBytes: 256 << 10,
}

// keysOf discovers the URL of an issuer's key set. It tries OpenID Connect Discovery 1.0 section 4, and then RFC 8414
// section 3.
func keysOf(ctx context.Context, client *http.Client, issuer string) (string, error) {
	first, err := keysAt(ctx, client, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration", issuer)
	if err == nil {
		return first, nil
	}
	second, failure := keysAt(ctx, client, authorizationServerMetadata(issuer), issuer)
	if failure == nil {
		return second, nil
	}
	return "", fmt.Errorf("openid-configuration: %w; oauth-authorization-server: %w", err, failure)
}

// authorizationServerMetadata puts the well-known path between host and path.
func authorizationServerMetadata(issuer string) string {
	u, err := url.Parse(issuer)
	if err != nil {
		return issuer
	}
	path := strings.TrimSuffix(u.EscapedPath(), "/")
	return u.Scheme + "://" + u.Host + "/.well-known/oauth-authorization-server" + path
}

// keysAt returns the jwks_uri in the metadata document at where. The document must name the same issuer, or one
// provider could supply the keys of another (RFC 8414 section 3.3).
func keysAt(ctx context.Context, client *http.Client, where, issuer string) (string, error) {
	body, err := netpolicy.Download(ctx, client, where, metadataDocument)
	if err != nil {
		return "", err
	}
	var metadata struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	if json.Unmarshal(body, &metadata) != nil {
		return "", errors.New("the issuer's metadata are not a JSON object of the known form")
	}
	if metadata.Issuer != issuer {
		return "", errors.New("the metadata name another issuer; write the issuer exactly as its tokens do, " +
			"with or without the slash at the end")
	}
	if err := netpolicy.CheckURL(metadata.Keys); err != nil {
		return "", fmt.Errorf("jwks_uri: %w", err)
	}
	if strings.HasPrefix(issuer, "https:") && !strings.HasPrefix(metadata.Keys, "https:") {
		return "", errors.New("jwks_uri is not https, but the issuer is")
	}
	return metadata.Keys, nil
}
