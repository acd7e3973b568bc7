package netpolicy

import "testing"

func TestIs(t *testing.T) {
	for address, want := range map[string]bool{
		"localhost": true, "LocalHost:8080": true, "127.0.0.1": true, "127.9.9.9:1": true, "[::1]:8080": true,
		"[::1]": true, "::1": true,
		"::ffff:127.0.0.1": true, "[::ffff:127.0.0.1]:80": true,
		"": false, ":80": false, "localhost.evil.example": false, "a.localhost:80": false, "127.0.0.1.evil.example:80": false,
		"10.0.0.1:8080": false, "[::2]": false, "0.0.0.0": false, "[::]:80": false, "127.1": false, "2130706433": false,
	} {
		if got := IsLoopback(address); got != want {
			t.Errorf("%q: %v", address, got)
		}
	}
}
