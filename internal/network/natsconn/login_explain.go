package natsconn

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"

	"github.com/nats-io/nats.go"

	"rescind/internal/network/netpolicy"
)

// RefusedError says why a server and this node do not accept each other, in words
// that name what to change.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why }

// Explain returns a *RefusedError if the login caused err, and names the possible causes if the server has not
// completed the handshake. Otherwise it returns err.
func (l Login) Explain(err error) error {
	if err == nil {
		return nil
	}
	if why := l.refusal(err); why != "" {
		return &RefusedError{Why: why}
	}
	switch {
	case errors.Is(err, nats.ErrMaxConnectionsExceeded), errors.Is(err, nats.ErrMaxAccountConnectionsExceeded):
		return fmt.Errorf("the NATS server accepts no more connections; raise max_connections of the server or the "+
			"account: %w", err)
	case isClosedByServer(err):
		return fmt.Errorf("the NATS server closed the connection before answering; %s, or max_connections is reached, "+
			"or %s: %w", l.suspect(), expectsTLSFirst, err)
	case isSilent(err):
		return fmt.Errorf("the NATS server took the connection but does not answer; it is stalled, or %s, or %s: %w",
			meshHoldsGreeting, expectsTLSFirst, err)
	}
	return err
}

// expectsTLSFirst describes a server that waits for the TLS handshake, while the client waits for the server's
// greeting. Either may give up first, so the error may be a closed connection or a timeout.
const expectsTLSFirst = "it has handshake_first: true (set handshake_first: auto)"

func isClosedByServer(err error) bool {
	return netpolicy.IsReset(err) || errors.Is(err, io.EOF)
}

// isSilent reports whether a handshake has timed out. The NATS client gives no other read a deadline.
func isSilent(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "read" && errors.Is(err, os.ErrDeadlineExceeded)
}

// suspect returns what may be wrong with l if a server closes the connection. A server that objects to the client's
// certificate sends an error first, but that error may be lost.
func (l Login) suspect() string {
	switch {
	case l.CertFile != "":
		return "it refuses the certificate in nats.tls-cert-file (in Go: cluster.Config.NATS.CertFile)"
	case l.CAFile != "":
		return "it requires a client certificate (set nats.tls-cert-file; in Go: cluster.Config.NATS.CertFile)"
	}
	return "it is not NATS"
}

func (l Login) refusal(err error) string {
	setting, inGo := l.name()
	switch {
	case errors.Is(err, nats.ErrAuthExpired):
		return "the NATS server says that the credentials in " + setting +
			" have expired; renew them (the node reloads the file within seconds)" + inGo
	case errors.Is(err, nats.ErrAccountAuthExpired):
		return "the NATS server says that the account of this node's user has expired; renew the account's JWT there"
	case errors.Is(err, nats.ErrAuthRevoked):
		return "the NATS server says that the credentials in " + setting +
			" have been revoked; replace them (the node reloads the file within seconds)" + inGo
	case errors.Is(err, nats.ErrAuthorization) && setting == "":
		return "the NATS server refuses the login in nats.url, or that URL has none; correct it, or set nats.creds-file, " +
			"nats.nkey-file, nats.token-file, nats.user and nats.password-file, or nats.tls-cert-file " +
			"(in Go: cluster.Config.NATS)"
	case errors.Is(err, nats.ErrAuthorization):
		return "the NATS server refuses the credentials in " + setting +
			": they are wrong, expired or revoked; replace them (the node reloads the file within seconds)" + inGo
	case errors.Is(err, nats.ErrSecureConnWanted):
		return "nats.tls-ca-file, nats.tls-cert-file or nats.url requires TLS, but the NATS server does not offer it; " +
			"nothing is sent to it (in Go: cluster.Config.NATS.CAFile, CertFile and URL)"
	}
	return l.tlsRefusal(err)
}

func (l Login) tlsRefusal(err error) string {
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &authority):
		return "the NATS server's certificate is signed by a CA that this node does not trust; set nats.tls-ca-file to " +
			"that CA's certificate (in Go: cluster.Config.NATS.CAFile)"
	case errors.As(err, &host):
		return fmt.Sprintf("the NATS server's certificate is not for the name in nats.url (%v) "+
			"(in Go: cluster.Config.NATS.URL)", host)
	case errors.As(err, &invalid):
		return fmt.Sprintf("the NATS server's certificate can't be accepted (%v)", invalid)
	}
	text := err.Error()
	if !strings.Contains(text, "remote error: tls:") {
		return ""
	}
	if l.CertFile == "" {
		return fmt.Sprintf("the NATS server asks for a client certificate (%s); "+
			"set nats.tls-cert-file and nats.tls-key-file (in Go: cluster.Config.NATS.CertFile and KeyFile)", text)
	}
	return fmt.Sprintf("the NATS server refuses the client certificate in nats.tls-cert-file (%s) "+
		"(in Go: cluster.Config.NATS.CertFile)", text)
}

// name returns the setting that holds the credentials, or "". inGo is a suffix for messages that names the matching
// field in Go.
func (l Login) name() (setting, inGo string) {
	for _, w := range l.ways() {
		switch {
		case w.value == "":
		case w.setting == "nats.user":
			return "nats.user and nats.password-file", " (in Go: cluster.Config.NATS.User and PasswordFile)"
		default:
			return w.setting, " (in Go: cluster.Config.NATS." + w.field + ")"
		}
	}
	if l.CertFile != "" {
		return "nats.tls-cert-file", " (in Go: cluster.Config.NATS.CertFile)"
	}
	return "", ""
}

// The user part of a URL may hold a password or a token, and url.Parse and
// nats.go repeat URLs in their errors. Greedy up to the last @ because a
// malformed password may hold one.
var userInfo = regexp.MustCompile(`//[^\s"]*@`)

const maxErrorText = 300

// Redact returns text without the credentials of URLs in it, and cut to a length that fits a log.
func Redact(text string) string {
	text = userInfo.ReplaceAllString(text, "//***@")
	if len(text) > maxErrorText {
		text = text[:maxErrorText] + "..."
	}
	return text
}

// meshHoldsGreeting describes a proxy that waits for the client's first bytes to detect the protocol. With NATS, the
// server speaks first.
const meshHoldsGreeting = "a mesh such as Linkerd holds its greeting back (mark the port, usually 4222, as opaque)"
