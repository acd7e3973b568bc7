package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func TestBackendEndsTheApplicationsOwnTokens(t *testing.T) {
	t.Parallel()
	s := startAppSite(t, "")
	access, refresh := s.token("access", 7), s.token("refresh", 7)
	s.call("POST", "/v1/subjects/7/password-changed", `{"except":"session"}`, 400, "except")
	s.expect(0, access, "check")
	s.call("POST", "/v1/subjects/7/password-changed", `{}`, 200, `"scope":"sub"`)
	s.expect(1, access, "check", "revoked")
	s.expect(1, refresh, "check --require-type refresh", "revoked")
	s.expect(0, s.token("access", 7, jwt.MapClaims{"iat": time.Now().Unix() + 2}), "check")

	old, now := s.token("access", 8), time.Now().Unix()
	s.call("POST", "/v1/subjects/8/password-changed", `{"iss":"ap"}`, 400, "is not trusted at this node")
	s.expect(0, old, "check")
	s.call("POST", "/v1/subjects/8/password-changed", fmt.Sprintf(`{"iss":"app","at":%d}`, now-30), 200, "")
	s.expect(1, old, "check", "revoked")
	s.expect(0, s.token("access", 8, jwt.MapClaims{"iat": now - 10}), "check")

	s.expect(0, s.token("access", 9, jwt.MapClaims{"sid": "phone"}), "check")
	s.call("DELETE", "/v1/sessions/phone", "", 200, `"scope":"sid"`)
	s.expect(1, s.token("access", 9, jwt.MapClaims{"sid": "phone"}), "check", "revoked")
	s.expect(0, s.token("access", 9, jwt.MapClaims{"sid": "laptop"}), "check")
}
