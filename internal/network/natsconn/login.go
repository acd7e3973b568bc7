package natsconn

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"rescind/internal/base/secret"
	"rescind/internal/base/userfile"
)

// Login names the files. At most one of CredsFile, NKeyFile, TokenFile and User is set; a client certificate goes with
// each of them, or alone. The zero Login is for servers that require no authentication.
type Login struct {
	secret.Redacted[*Login]

	CredsFile    string // a user's JWT and seed, as nsc writes them
	NKeyFile     string // a user's seed, as nk writes it
	TokenFile    string // a token
	User         string // with PasswordFile
	PasswordFile string

	CAFile   string // the authorities of the servers' certificates, PEM; empty: the system's
	CertFile string // this client's certificate and its chain, PEM; with KeyFile
	KeyFile  string

	TLS  *tls.Config // in place of these three
	Like *nats.Conn  // replaces the other fields: reuse this connection's login
}

// Check reads the files once, and reports their errors under the names of the settings. Otherwise a missing file would
// look like a server that is down. urls lists the servers.
func (l Login) Check(urls string) error {
	if l.Like == nil { // The addresses of a connection are known to work.
		if err := checkURLs(urls); err != nil {
			return err
		}
	}

	ways := l.Methods()
	switch {
	case l.Like != nil && l != Login{Like: l.Like}:
		return errors.New("with Conn, leave out credentials and TLS settings: those of the connection are used")
	case l.TLS != nil && l.CAFile+l.CertFile != "":
		return errors.New("with TLS, leave out CAFile and CertFile")
	case len(ways) > 1:
		return fmt.Errorf("%s are both set; use only one NATS authentication method "+
			"(in Go: cluster.Config.NATS)", strings.Join(ways, " and "))
	case len(ways) == 1 && strings.Contains(urls, "@"):
		return fmt.Errorf("%s is set and nats.url holds a user; use only one NATS authentication method "+
			"(in Go: cluster.Config.NATS)", ways[0])
	case (l.User == "") != (l.PasswordFile == ""):
		return errors.New("set both nats.user and nats.password-file, or neither " +
			"(in Go: cluster.Config.NATS.User and PasswordFile)")
	case (l.CertFile == "") != (l.KeyFile == ""):
		return errors.New("set both nats.tls-cert-file and nats.tls-key-file, or neither " +
			"(in Go: cluster.Config.NATS.CertFile and KeyFile)")
	}
	return l.read()
}

// Methods returns the settings of the authentication methods that l uses. Check allows at most one.
func (l Login) Methods() (settings []string) {
	for _, w := range l.ways() {
		if w.value != "" {
			settings = append(settings, w.setting)
		}
	}
	return settings
}

// way is a setting, with its field in Go and its value.
type way struct{ setting, field, value string }

// failure returns err under both names of the setting.
func (w way) failure(err error) error {
	return fmt.Errorf("%s: %w (in Go: cluster.Config.NATS.%s)", w.setting, err, w.field)
}

// ways lists the login methods, of which a node uses one.
func (l Login) ways() []way {
	return []way{
		{"nats.creds-file", "CredsFile", l.CredsFile}, {"nats.nkey-file", "NKeyFile", l.NKeyFile},
		{"nats.token-file", "TokenFile", l.TokenFile}, {"nats.user", "User", l.User},
	}
}

// files returns the files in use, with the names of their settings.
func (l Login) files() (used []way) {
	for _, f := range []way{
		{"nats.creds-file", "CredsFile", l.CredsFile}, {"nats.nkey-file", "NKeyFile", l.NKeyFile},
		{"nats.token-file", "TokenFile", l.TokenFile}, {"nats.password-file", "PasswordFile", l.PasswordFile},
		{"nats.tls-ca-file", "CAFile", l.CAFile}, {"nats.tls-cert-file", "CertFile", l.CertFile},
		{"nats.tls-key-file", "KeyFile", l.KeyFile},
	} {
		if f.value != "" {
			used = append(used, f)
		}
	}
	return used
}

// read uses each file as a connection would.
func (l Login) read() error {
	for _, f := range l.files() {
		if _, err := readFile(f.value); err != nil {
			return f.failure(err)
		}
	}
	if l.CredsFile != "" {
		if err := checkCreds(l.CredsFile); err != nil {
			return fmt.Errorf("nats.creds-file: the file must hold a user's JWT and seed, "+
				"as `nsc generate creds` writes them: %w (in Go: cluster.Config.NATS.CredsFile)", err)
		}
	}
	if l.NKeyFile != "" {
		if _, err := userKey(l.NKeyFile); err != nil {
			return fmt.Errorf("nats.nkey-file: the file must hold the seed of a user (SU...), "+
				"as `nk -gen user` writes it: %w (in Go: cluster.Config.NATS.NKeyFile)", err)
		}
	}
	for _, f := range []way{
		{"nats.token-file", "TokenFile", l.TokenFile}, {"nats.password-file", "PasswordFile", l.PasswordFile},
	} {
		if f.value == "" {
			continue
		}
		if _, err := Secret(f.value); err != nil {
			return f.failure(err)
		}
	}
	if l.CAFile != "" {
		if _, err := l.authorities(); err != nil {
			return err
		}
	}
	if l.CertFile != "" {
		if _, err := l.certificate(); err != nil {
			return err
		}
	}
	return nil
}

// checkCreds signs something with what the file holds.
func checkCreds(file string) error {
	var o nats.Options
	if err := credsOption(file)(&o); err != nil {
		return err
	}
	if _, err := o.UserJWT(); err != nil {
		return err
	}
	_, err := o.SignatureCB([]byte("nonce"))
	return err
}

// readFile reads a file with a secret.
func readFile(path string) ([]byte, error) {
	content, err := userfile.Read(path, userfile.MaxBytes)
	if !strings.Contains(path, "/") { // Even a short word may be the password itself.
		err = userfile.Redact(err)
	}
	return content, err
}

// Secret returns the one line that a file holds.
func Secret(path string) (string, error) {
	b, err := readFile(path)
	if err != nil {
		return "", err
	}
	// The server may have read the same file, so only UTF-16, which no server accepts, is converted.
	if userfile.IsUTF16(b) {
		if b, err = userfile.Text(b); err != nil {
			return "", err
		}
	}
	text := strings.TrimSpace(string(b))
	if text == "" || strings.ContainsAny(text, "\r\n") {
		return "", errors.New("the file must hold one line, the secret")
	}
	return text, nil
}

func (l Login) authorities() (*x509.CertPool, error) {
	pool, err := userfile.Roots(l.CAFile)
	if err != nil {
		return nil, fmt.Errorf("nats.tls-ca-file: %w (in Go: cluster.Config.NATS.CAFile)", err)
	}
	return pool, nil
}

func (l Login) certificate() (tls.Certificate, error) {
	pair, err := userfile.KeyPair(l.CertFile, l.KeyFile)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("nats.tls-cert-file and nats.tls-key-file: %w "+
			"(in Go: cluster.Config.NATS.CertFile and KeyFile)", err)
	}
	return pair, nil
}

// SyncingServer is the name of an embedded server with JetStream, which is believed to sync each write.
const SyncingServer = "rescind-embedded-syncing"
