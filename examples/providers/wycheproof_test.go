package providers_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/c2sp/wycheproof"
	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/testing/fixtures"
)

// TestWycheproofHS256: the keys and headers of the valid vectors open a node. Their payloads
// are not claims, so claims are signed in their place, and every vector as it stands is refused.
func TestWycheproofHS256(t *testing.T) {
	var vectors struct {
		TestGroups []struct {
			Private struct{ Alg, K string }
			Tests   []struct {
				JWS    any
				Result string
			}
		}
	}
	must(0, json.Unmarshal(must(fs.ReadFile(wycheproof.TestVectors, "json_web_signature_test.json")), &vectors))
	b64, accepted := base64.RawURLEncoding, 0
	claims := fmt.Appendf(nil, `{"iss":"wycheproof","sub":"ada","exp":%d}`, time.Now().Add(time.Hour).Unix())
	for _, group := range vectors.TestGroups {
		if group.Private.Alg != "HS256" || strings.Trim(group.Private.K, "A") == "" { // no node starts with a key of zeros
			continue
		}
		key, at := must(b64.DecodeString(group.Private.K)), unused(1)[0]
		serve(t, at, `
store: {empty-until: %q} # The tokens have no iat.
tokens: {issuers: [{issuer: wycheproof, algorithms: [HS256], hs256-secret-file: %q, allow-missing: [iat]}]}
`, fixtures.EmptyUntilText(), file(t, "%s", key))
		want := func(raw string, status int) {
			checked := call("GET", at.String()+"/v1/check", "Bearer "+raw, "")
			told := call("POST", at.String()+"/oauth2/introspect", "Bearer "+adminToken, "token="+url.QueryEscape(raw))
			if checked.status != status || (told.text("active") == "true") != (status == 200) {
				t.Errorf("%s: the check says %v, introspection %v", raw, checked, told)
			}
		}
		for _, vector := range group.Tests {
			want(fmt.Sprint(vector.JWS), 401)
			if header, _, _ := strings.Cut(fmt.Sprint(vector.JWS), "."); vector.Result == "valid" {
				input := header + "." + b64.EncodeToString(claims)
				want(input+"."+b64.EncodeToString(must(jwt.SigningMethodHS256.Sign(input, key))), 200)
				want(input+"."+b64.EncodeToString(must(jwt.SigningMethodHS256.Sign(input, key[1:]))), 401)
				accepted++
			}
		}
	}
	if accepted < 3 {
		t.Errorf("only %d valid vectors were found", accepted)
	}
}
