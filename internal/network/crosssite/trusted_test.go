package crosssite

import "testing"

func TestCheckEntry(t *testing.T) {
	for _, good := range []string{
		"https://app.example", "http://localhost:3000", "https://*.example.com", "https://*.example.com:8443",
		"capacitor://localhost", "http://[::1]:3000", "http://app.example:443",
		"https://shop.vercel.app", "https://*.shop.vercel.app", "https://*.example.co.uk", "http://*.app.localhost:3000",
	} {
		if CheckEntry(good) != nil {
			t.Errorf("%q is refused", good)
		}
	}
	for _, bad := range []string{
		"", "*", "null", "app.example", "*.example.com", "https://*", "https://*.", "https://*.com", "https://*.com.",
		"https://*example.com", "https://a.*.example.com", "https://*.*.example.com", "https://App.example",
		"https://app.example/", "https://app.example:443", "http://*.example.com:80", "https://ada@app.example",
	} {
		if CheckEntry(bad) == nil {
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

func TestAWildcardOverAPublicSuffixIsRefused(t *testing.T) {
	for _, entry := range []string{
		"https://*.vercel.app", "https://*.vercel.app.", "https://*.vercel.app:8443", "http://*.github.io",
		"https://*.co.uk", "https://*.com", "https://*.compute.amazonaws.com", "https://*.eu-west-1.compute.amazonaws.com",
	} {
		if err := CheckEntry(entry); err != errPublicSuffix {
			t.Errorf("%q gets %v, want %v", entry, err, errPublicSuffix)
		}
	}
}

// Amazon's domain is no public suffix, but anybody can get a host below s3.amazonaws.com.
func TestAWildcardStopsAtAPublicSuffixBelowItsDomain(t *testing.T) {
	for _, dot := range []string{"", "."} {
		entries := []string{"https://*.amazonaws.com" + dot}
		for host, want := range map[string]bool{"www.amazonaws.com": true, "stranger.s3.amazonaws.com": false} {
			if got := trusts(entries, "https://"+host+dot); got != want {
				t.Errorf("%q is trusted: %t, want %t", host+dot, got, want)
			}
		}
	}
}

func TestAUnicodeHostMustBeWrittenAsBrowsersSendIt(t *testing.T) {
	for _, entry := range []string{"https://bücher.example", "https://*.bücher.example", "https://例え.jp:8443"} {
		if err := CheckEntry(entry); err != errUnicode {
			t.Errorf("%q gets %v, want %v", entry, err, errUnicode)
		}
	}

	const sent = "https://xn--bcher-kva.example"
	if err := CheckEntry(sent); err != nil || !trusts([]string{sent}, sent) {
		t.Errorf("%q is not trusted: %v", sent, err)
	}
}
