package config

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/internal/protocol/keys"
	"rescind/internal/wiring/settingtext"
)

// maxFile bounds every file that is read here, in bytes.
const maxFile = userfile.MaxBytes

func readFile(path string) ([]byte, error) { return userfile.Read(path, maxFile) }

func (c *Config) readFile(path string) ([]byte, error) {
	if c.read == nil {
		return readFile(path)
	}
	return c.read(path)
}

// KeyVariable holds the cluster key itself; see settingtext.KeyVariable.
const KeyVariable = settingtext.KeyVariable

// keyName stands for KeyVariable among the keys of the settings.
const keyName = "cluster.key"

// needsKey says how to get a cluster key.
const needsKey = "cluster.key-file or " + KeyVariable + "; create the key with `rescind keys generate` or " +
	"`openssl rand -base64 32`"

// keyFromVariable stores v, the value of KeyVariable. Its problems never repeat that value.
func (r *reading) keyFromVariable(c *Config, v value) {
	if v.text == "" {
		return
	}
	keyFileSource := ""
	if c.Cluster.KeyFile != "" {
		keyFileSource = c.sources[settingtext.KeyFile.Key]
	}
	key, problems := settingtext.KeyFromVariable(v.text, keyFileSource)
	c.key = &key // Even a wrong key counts as given, so that no other problem asks for a key.
	r.problems = append(r.problems, problems...)
}

// HasClusterKey reports whether cluster.key-file or KeyVariable is set.
func (c *Config) HasClusterKey() bool { return c.Cluster.KeyFile != "" || c.key != nil }

// ClusterKey returns the key in KeyVariable or cluster.key-file as cluster.Config.Key takes it, or nil if neither is
// set. Errors never repeat the content.
func (c *Config) ClusterKey() ([]byte, error) {
	if c.key != nil {
		return bytes.Clone(*c.key), nil
	}
	return settingtext.KeyFromFile(c.Cluster.KeyFile, c.readFile)
}

// TransportKeys reads cluster.transport-keys-file. It returns nil if none is
// set. Errors never repeat the content.
func (c *Config) TransportKeys() (all [][]byte, err error) {
	b, err := c.secret("cluster.transport-keys-file", c.Cluster.TransportKeysFile)
	if b == nil || err != nil {
		return nil, err
	}
	if !c.HasClusterKey() {
		return nil, errors.New("cluster.transport-keys-file: set cluster.key-file too; the digests of revocations are " +
			"derived from it")
	}
	line := 0
	for text := range strings.Lines(string(b)) {
		line++
		if text = userfile.Value(text); text == "" {
			continue
		}
		key, ok := keys.Decode(text)
		if !ok {
			return nil, fmt.Errorf("cluster.transport-keys-file: line %d of %s is not a key; each line must be 32 bytes "+
				"in base64, like the cluster.key that `rescind keys generate` creates",
				line, c.Cluster.TransportKeysFile)
		}
		all = append(all, key)
	}
	if all == nil {
		return nil, fmt.Errorf("cluster.transport-keys-file: %s holds no key; add a key, or remove the setting",
			c.Cluster.TransportKeysFile)
	}
	return all, nil
}

// minAdminToken is the fewest characters of an admin token.
const minAdminToken = 16

// AdminToken reads admin.token-file. It returns nil if none is set. Errors
// never repeat the content.
func (c *Config) AdminToken() ([]byte, error) {
	b, err := c.secret("admin.token-file", c.Admin.TokenFile)
	if b == nil || err != nil {
		return nil, err
	}
	// The node accepts no quote in an admin token, so removing outer quotes changes no token that works.
	b = []byte(userfile.Credential(userfile.Value(string(b))))
	if len(b) < minAdminToken || bytes.ContainsFunc(b, unprintable) {
		return nil, fmt.Errorf("admin.token-file: %s does not hold a token; it must be at least %d printable ASCII "+
			"characters without spaces; `rescind keys generate` creates one",
			c.Admin.TokenFile, minAdminToken)
	}
	return b, nil
}

// PollToken reads the bearer token with which the security events of i are
// polled. It returns "" if no file is set. Errors never repeat the content.
func (c *Config) PollToken(i Issuer) (string, error) {
	return c.bearer("tokens.issuers events-poll-token-file of "+i.Issuer, i.EventsPollTokenFile)
}

// PushToken reads the bearer token with which events are pushed to the receiver
// called name. Errors never repeat the content.
func (c *Config) PushToken(name, path string) (string, error) {
	return c.bearer("events.receivers-file token-file of "+name, path)
}

// bearer reads what travels in an Authorization header, where nothing else would
// arrive as it was sent.
func (c *Config) bearer(key, path string) (string, error) {
	b, err := c.secret(key, path)
	if b == nil || err != nil {
		return "", err
	}
	b = []byte(userfile.Credential(string(b)))
	if len(b) == 0 || bytes.ContainsFunc(b, unprintable) {
		return "", fmt.Errorf("%s: the file must hold one token, of printable ASCII characters without spaces", key)
	}
	return string(b), nil
}

func unprintable(r rune) bool { return r <= ' ' || r > '~' }

// secret reads the file of the setting key; see settingtext.Secret.
func (c *Config) secret(key, path string) ([]byte, error) {
	return settingtext.Secret(key, path, c.readFile)
}
