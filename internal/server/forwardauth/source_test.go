package forwardauth

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"net/url"
	"testing"
)

// The test covers RFC 9440, nginx's $ssl_client_escaped_cert, and the chain that Traefik's passTLSClientCert sends.
func TestCertificatesOfProxies(t *testing.T) {
	der := []byte("the certificate, which nobody parses, has + and / in base64: \xfb\xff")
	encoded := base64.StdEncoding.EncodeToString(der)
	armoured := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	for text, want := range map[string][]byte{
		":" + encoded + ":":          der,
		encoded:                      der,
		encoded + ",aXNzdWVy":        der,
		url.PathEscape(armoured):     der,
		url.QueryEscape("a b") + "%": nil,
		"":                           nil,
		"::":                         nil,
	} {
		if got := derOf(text); !bytes.Equal(got, want) {
			t.Errorf("%.60q is read as %q", text, got)
		}
	}
}
