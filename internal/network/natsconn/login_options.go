package natsconn

import (
	"cmp"
	"crypto/tls"
	"net"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"rescind/internal/base/secret"
)

// Identity is a Login as one connection uses it.
type Identity struct {
	login secret.Pointer[Login]
	conn  atomic.Pointer[nats.Conn]
}

// New returns the Identity of a connection that is about to be made.
func (l Login) New() *Identity { return &Identity{login: secret.Hide(&l)} }

// options returns the options of nats.Connect for connections that dialer makes. An inProcess connection dials nothing
// and uses no TLS.
func (i *Identity) options(dialer nats.CustomDialer, inProcess bool) []nats.Option {
	l := i.login.Get()
	options := []nats.Option{nats.SetCustomDialer(identityDialer{i, dialer})}
	switch {
	case l.Like != nil:
		return append(options, like(&l.Like.Opts))
	case l.CredsFile != "":
		options = append(options, credsOption(l.CredsFile))
	case l.NKeyFile != "":
		options = append(options, i.nkeyOption())
	case l.TokenFile != "":
		options = append(options, nats.TokenHandler(func() string { return lastSecret(l.TokenFile) }))
	case l.User != "":
		options = append(options, nats.UserInfoHandler(func() (string, string) { return l.User, lastSecret(l.PasswordFile) }))
	}
	if inProcess {
		return options
	}
	return append(options, l.tlsOption)
}

// like copies a connection's dialling options and credentials.
func like(c *nats.Options) nats.Option {
	return func(o *nats.Options) error {
		o.User, o.Password, o.UserInfo, o.Token, o.TokenHandler = c.User, c.Password, c.UserInfo, c.Token, c.TokenHandler
		o.UserJWT, o.Nkey, o.SignatureCB, o.InboxPrefix = c.UserJWT, c.Nkey, c.SignatureCB, c.InboxPrefix
		o.Secure, o.TLSConfig, o.TLSHandshakeFirst = c.Secure, c.TLSConfig.Clone(), c.TLSHandshakeFirst
		o.TLSCertCB, o.RootCAsCB = c.TLSCertCB, c.RootCAsCB
		o.InProcessServer, o.ProxyPath, o.SkipHostLookup = c.InProcessServer, c.ProxyPath, c.SkipHostLookup
		if c.CustomDialer != nil {
			o.CustomDialer = c.CustomDialer
		}
		return nil
	}
}

// lastSecret returns "" where the file can't be read, which the server refuses.
func lastSecret(path string) string {
	text, _ := Secret(path)
	return text
}

// tlsOption makes each handshake read the files again.
func (l Login) tlsOption(o *nats.Options) error {
	if l.TLS != nil {
		o.Secure, o.TLSConfig = true, l.TLS.Clone()
	}
	if (l.CAFile != "" || l.CertFile != "") && o.TLSConfig == nil {
		o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	if l.CAFile != "" {
		o.Secure, o.RootCAsCB = true, l.authorities
	}
	if l.CertFile != "" {
		o.Secure, o.TLSCertCB = true, l.certificate
	}
	return nil
}

// nkeyOption is nats.NkeyOptionFromSeed for a file that may change.
func (i *Identity) nkeyOption() nats.Option {
	return func(o *nats.Options) error {
		public, err := userKey(i.login.Get().NKeyFile)
		if err != nil {
			return err
		}
		return nats.Nkey(public, signer(i.login.Get().NKeyFile))(o)
	}
}

// Bind records the connection that was made with the options.
func (i *Identity) Bind(conn *nats.Conn) { i.conn.Store(conn) }

// renew makes the connection use the public key of the seed that is in the file now. nats.go reads the seed at each
// connection, but the public key only once. It calls the dialer with the lock of its options held, before it reads that
// key; TestNATSLogin fails if that changes.
func (i *Identity) renew() {
	conn := i.conn.Load()
	if conn == nil || i.login.Get().NKeyFile == "" {
		return
	}
	var now nats.Options
	if err := i.nkeyOption()(&now); err == nil {
		conn.Opts.Nkey = cmp.Or(now.Nkey, conn.Opts.Nkey)
	}
}

type identityDialer struct {
	identity *Identity
	dialer   nats.CustomDialer
}

// Dial is part of nats.CustomDialer.
func (d identityDialer) Dial(network, address string) (net.Conn, error) {
	d.identity.renew()
	return d.dialer.Dial(network, address)
}
