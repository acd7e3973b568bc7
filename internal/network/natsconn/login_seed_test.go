package natsconn

import (
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

func TestCredentialsAsPeopleSaveThem(t *testing.T) {
	user, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	seed, _ := user.Seed()
	creds := "-----BEGIN NATS USER JWT-----\na.b.c\n------END NATS USER JWT------\n\n" +
		"-----BEGIN USER NKEY SEED-----\n" + string(seed) + "\n------END USER NKEY SEED------"
	inUTF16 := func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	forms := []string{"\uFEFF" + creds, inUTF16(creds)}
	for _, lineEnd := range []string{"\r\n", "\r", "  \n", "\t\r\n", "\u00a0\n", "\n    ", "\n\n"} {
		forms = append(forms, strings.ReplaceAll(creds, "\n", lineEnd))
	}
	for _, saved := range forms {
		var o nats.Options
		if err := credsOption(file(t, saved))(&o); err != nil {
			t.Fatal(err)
		}
		jwt, _ := o.UserJWT()
		signature, err := o.SignatureCB([]byte("nonce"))
		if jwt != "a.b.c" || user.Verify([]byte("nonce"), signature) != nil {
			t.Errorf("%.12q: the JWT is %q, and signing gives %v", saved, jwt, err)
		}
	}
	// A server that reads the same file expects the mark, but no server expects UTF-16.
	for saved, want := range map[string]string{"\uFEFFpass\r\n": "\uFEFFpass", inUTF16("pass\r\n"): "pass"} {
		if got, err := Secret(file(t, saved)); got != want {
			t.Errorf("%q: got %q, %v", saved, got, err)
		}
	}
}
