package crosssite

import "testing"

func TestIsEntry(t *testing.T) {
	for _, good := range []string{
		"https://app.example", "http://localhost:3000", "https://*.example.com", "https://*.example.com:8443",
		"capacitor://localhost", "http://[::1]:3000", "http://app.example:443",
	} {
		if !IsEntry(good) {
			t.Errorf("%q is refused", good)
		}
	}
	for _, bad := range []string{
		"", "*", "null", "app.example", "*.example.com", "https://*", "https://*.", "https://*.com", "https://*.com.",
		"https://*example.com", "https://a.*.example.com", "https://*.*.example.com", "https://App.example",
		"https://app.example/", "https://app.example:443", "http://*.example.com:80", "https://ada@app.example",
	} {
		if IsEntry(bad) {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestAWildcardCoversOnlyTheHostsBelowItsDomain(t *testing.T) {
	for origin, want := range map[string]bool{
		"https://app.example.com":           true,
		"https://a.b.example.com":           true,
		"https://example.com":               false,
		"https://badexample.com":            false,
		"https://app.example.com.evil.test": false,
		"https://app.example.com:8443":      false,
		"http://app.example.com":            false,
		"null":                              false,
		"":                                  false,
	} {
		if got := trusts([]string{"https://*.example.com"}, origin); got != want {
			t.Errorf("%q is trusted: %t, want %t", origin, got, want)
		}
	}
}
