package natsconn

import "testing"

func TestOnlyListsWhoseLoginsAreUnambiguousPass(t *testing.T) {
	for list, isValid := range map[string]bool{
		"":                                   true,
		"a, b:4222,":                         true,
		"nats://a,tls://app:p%2Cw@b":         true,
		"wss://app:p@ss@[::1]:443/nats":      true,
		"app:pw@a,app:pw@b":                  true,
		"nats://one:pw@a:4222,two:pw@b:4222": true,

		"http://a":            false,
		"nats://app:12/34@a":  false,
		"nats://app:12?34@a":  false,
		"nats://app:12#34@a":  false,
		"nats://app:/34":      false,
		"nats://app:12,34@a":  false,
		"nats://to,k,en@a":    false,
		"nats://app:p@s,sw@a": false,
	} {
		if err := (Login{}).Check(list); (err == nil) != isValid {
			t.Errorf("%q: got %v, want it to be valid: %t", list, err, isValid)
		}
	}
}
