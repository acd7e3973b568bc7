package token

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
)

func TestDepthIsNamed(t *testing.T) {
	v := newVerifier(t, nil, nil, hsIssuer())
	deep := `"x":` + strings.Repeat("[", defaultMaxDepth) + strings.Repeat("]", defaultMaxDepth)
	for want, raw := range map[string]string{
		"the claims are nested more than 16 levels deep": signHS(hsHeader, payload(deep)),
		"the header is nested more than 16 levels deep":  signHS(`{"alg":"HS256",`+deep+`}`, payload("")),
	} {
		if _, err := v.Verify(raw); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAliasesAreLimited(t *testing.T) {
	first, second := hsIssuer(), hsIssuer()
	second.Issuer = "https://second.example"
	second.IssuerAliases = []string{"one more"}
	for i := range maxAliases {
		first.IssuerAliases = append(first.IssuerAliases, fmt.Sprint("alias-", i))
	}
	err := newVerifier(t, nil, nil, first).SetIssuers([]TrustedIssuer{first, second})
	if err == nil || !strings.Contains(err.Error(), "10001 aliases, but at most 10000") {
		t.Errorf("got %v, want the limit", err)
	}
}

// The manual allows a server 5,000 issuers within 128 MiB.
func TestAnIssuerTakesLittleMemory(t *testing.T) {
	issuers := make([]TrustedIssuer, 5000)
	for i := range issuers {
		issuers[i] = hsIssuer()
		issuers[i].Issuer = fmt.Sprint("https://tenant-", i, ".example")
	}
	liveHeap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}

	before := liveHeap()
	v := newVerifier(t, nil, nil, issuers...)
	if each := (liveHeap() - before) / int64(len(issuers)); each > 8<<10 {
		t.Errorf("an issuer takes %d bytes", each)
	}
	runtime.KeepAlive(v)
}

func TestStaleChunkFollowsAnyRSASignature(t *testing.T) {
	for bits := 2048; bits <= 8192; bits += 512 {
		raw := b64([]byte(`{"alg":"RS256"}`)) + "." + b64([]byte("{}")) + "." + b64(make([]byte, bits/8))
		r := &http.Request{Header: http.Header{"Cookie": {"jwt.0=" + raw[:20] + "; jwt.1=" + raw[20:] + "; jwt.2=stale"}}}
		if got, err := FromCookie("jwt")(r); got != raw {
			t.Errorf("%d bits: got %d bytes, want %d: %v", bits, len(got), len(raw), err)
		}
	}
}
