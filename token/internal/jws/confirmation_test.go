package jws

import "testing"

// An empty Confirmation matches no proof, so a token with one would always be refused.
func TestANullConfirmationBindsNothing(t *testing.T) {
	for payload, isBound := range map[string]bool{`{"cnf":null}`: false, `{}`: false, `{"cnf":{}}`: true} {
		c, err := ParseClaims([]byte(payload), 8)
		if err != nil || (c.Confirmation != nil) != isBound {
			t.Errorf("%s gives %v, %v; want a confirmation: %t", payload, c.Confirmation, err, isBound)
		}
	}
}
