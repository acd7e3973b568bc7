package stream

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"time"

	"rescind/internal/base/secret"
	"rescind/internal/protocol/keys"
)

// These prefixes start the text form of a key, so that people and secret scanners can recognise it.
const (
	followerPrefix = "rescind-follower-1:"
	relayPrefix    = "rescind-relay-1:"
)

// Keys are the credentials with which a node takes part in a cluster's feed. They are derived from the cluster's
// secret, and do not reveal it.
type Keys struct {
	secret.Redacted[*Keys]

	Digests [32]byte // the key for the digests of revocations

	hidden secret.Pointer[privateKeys] // nil in the zero Keys
}

// privateKeys are the keys that no caller needs to read.
type privateKeys struct {
	child  [ed25519.SeedSize]byte
	parent ed25519.PublicKey // the public key that all parents of the cluster share
	own    []byte            // the seed of the parents' private key; nil if this node cannot be a parent

	// also holds the other keys that a parent accepts during a rotation of the cluster key.
	also []Keys

	// isOutgoing says that the next step of the rotation retires the key in also. Only DeriveKeys knows that.
	isOutgoing bool
}

// private returns the private keys. Copies of k share them, so only a constructor may change them.
func (k Keys) private() *privateKeys {
	if k.hidden.Get() == nil {
		return new(privateKeys)
	}
	return k.hidden.Get()
}

// MarshalJSON returns an error, because JSON reaches logs.
func (Keys) MarshalJSON() ([]byte, error) {
	return nil, secret.NoJSON[*Keys]("store the result of FollowerText or RelayText, and read it with ParseKeys")
}

// DeriveKeys returns the keys of a cluster, for followers, relays and members. key is
// cluster.Config.Key.
func DeriveKeys(key []byte, cluster string) Keys {
	var all []Keys
	ring := keys.RingOf(key)
	for _, accepted := range ring.Accepted() {
		own := keys.Derive(accepted, "feed parent of "+cluster)
		private := &privateKeys{
			child:  keys.Derive(accepted, "feed child of "+cluster),
			parent: ed25519.NewKeyFromSeed(own[:]).Public().(ed25519.PublicKey),
			own:    own[:],
		}
		all = append(all, Keys{Digests: keys.OfDigests(key, cluster), hidden: secret.Hide(private)})
	}
	all[0].private().also = all[1:]
	all[0].private().isOutgoing = ring.Due() == "retire"
	return all[0]
}

// FollowerText encodes the keys that a plain follower needs, in the form that [ParseKeys] accepts.
func (k Keys) FollowerText() string {
	p := k.private()
	return followerPrefix +
		base64.StdEncoding.EncodeToString(bytes.Join([][]byte{k.Digests[:], p.child[:], p.parent}, nil))
}

// RelayText is like FollowerText, but includes the key for accepting followers. It returns "" if k lacks that key.
func (k Keys) RelayText() string {
	p := k.private()
	if p.own == nil {
		return ""
	}
	text := relayPrefix + base64.StdEncoding.EncodeToString(bytes.Join([][]byte{k.Digests[:], p.child[:], p.own}, nil))
	for _, other := range k.private().also {
		text += "\n" + other.RelayText()
	}
	return text
}

// ReaderTokens returns the tokens that authorise reading the feed over HTTP. There is one token, or two during a
// rotation of the cluster key. The tokens do not reveal the keys.
func (k Keys) ReaderTokens() (tokens []string) {
	for _, k := range append([]Keys{k}, k.private().also...) {
		token := keys.Derive(k.private().child[:], "feed reader")
		tokens = append(tokens, base64.RawURLEncoding.EncodeToString(token[:]))
	}
	return tokens
}

// CanListen reports whether a node with these keys can be a parent.
func (k Keys) CanListen() bool { return k.private().own != nil }

// protocol is the ALPN name of the feed, which keeps it from being mistaken for HTTPS.
const protocol = "rescind-feed"

// ErrForeign means that the other side does not have this cluster's key.
var ErrForeign = errors.New("the other side does not have this cluster's key: compare the keys and cluster.name; " +
	"'rescind keys follower' prints a follower's key, if it runs with the members' variables and database")

// settings returns the TLS configuration for one side of a connection. That side's private key comes from seed, and it
// accepts only the public key peer.
func (k Keys) settings(seed []byte, peer ed25519.PublicKey) (*tls.Config, error) {
	key := ed25519.NewKeyFromSeed(seed)

	// The certificate carries the public key, and a check value of the digests' key. A follower with a mistake in that
	// part of its key would find no revocation. The other fields are never read.
	check := keys.Derive(k.Digests[:], "feed certificate")
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		SubjectKeyId: check[:8],
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Unix(1<<32, 0),
	}
	cert, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of the feed: %w", err)
	}
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{protocol},
		Certificates:           []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // #nosec G402 -- VerifyConnection compares the key itself
		SessionTicketsDisabled: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !peer.Equal(s.PeerCertificates[0].PublicKey) {
				return ErrForeign
			}
			if !bytes.Equal(s.PeerCertificates[0].SubjectKeyId, template.SubjectKeyId) {
				return ErrForeign
			}
			return nil
		},
	}, nil
}

// serverName tells a parent that has two keys which one the child expects.
func (k Keys) serverName() string {
	sum := sha256.Sum256(k.private().parent)
	return fmt.Sprintf("%x.rescind.invalid", sum[:8])
}

// willRetire reports whether the next step of a rotation shuts out the child that has sent serverName.
func (k Keys) willRetire(serverName string) bool {
	return k.private().isOutgoing && serverName == k.private().also[0].serverName()
}

func (k Keys) asChild() (*tls.Config, error) {
	own, err := k.settings(k.private().child[:], k.private().parent)
	if err != nil {
		return nil, err
	}
	own.ServerName = k.serverName()
	return own, nil
}

func (k Keys) asParent() (*tls.Config, error) {
	if k.private().own == nil {
		return nil, errors.New("a follower key does not allow this node to accept followers; 'rescind keys follower " +
			"--relay' prints a relay key")
	}
	own, err := k.settings(k.private().own, ed25519.NewKeyFromSeed(k.private().child[:]).Public().(ed25519.PublicKey))
	if err != nil {
		return nil, err
	}
	others := map[string]*tls.Config{}
	for _, other := range k.private().also {
		if others[other.serverName()], err = other.asParent(); err != nil {
			return nil, err
		}
	}
	own.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) { return others[h.ServerName], nil }
	return own, nil
}
