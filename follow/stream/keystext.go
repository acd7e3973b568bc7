package stream

import (
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"

	"rescind/internal/base/secret"
	"rescind/internal/base/userfile"
	"rescind/internal/protocol/keys"
)

// keyBytes is the size of the three parts of a follower's or a relay's key.
const keyBytes = 96

// ParseKeys parses the output of FollowerText or RelayText. It also accepts that text as a line of an env file, and in
// the base64 of a Kubernetes Secret. Errors never quote the input.
func ParseKeys(text string) (Keys, error) {
	text = unwrapKey(text)
	first, second, two := strings.Cut(text, "\n"+relayPrefix)
	if !two {
		return parseKey(text)
	}
	k, err := parseKey(first)
	other, otherErr := parseKey(relayPrefix + second)
	k.private().also = []Keys{other}
	return k, cmp.Or(err, otherErr)
}

// unwrapKey removes what a copy from an env file or a Secret leaves around a key. Each step looks for the key's prefix,
// so no step can change a valid key.
func unwrapKey(text string) string {
	text = withoutName(text)
	decoded, err := keys.DecodeHMACSecret([]byte(text), keys.Base64)
	if inner := withoutName(string(decoded)); err == nil && hasKeyPrefix(inner) {
		return inner
	}
	return text
}

// variableName matches the start of NAME=value, export NAME=value and NAME: value. A value must follow, because base64
// ends with "=".
var variableName = regexp.MustCompile(`^(?:export\s+)?[\w.-]+(?:\s*=\s*|:\s+)([^=\s])`)

func withoutName(text string) string {
	text = userfile.Value(text)
	if hasKeyPrefix(text) {
		return text
	}
	return userfile.Value(variableName.ReplaceAllString(text, "$1"))
}

func hasKeyPrefix(text string) bool {
	return strings.HasPrefix(text, followerPrefix) || strings.HasPrefix(text, relayPrefix)
}

func parseKey(text string) (Keys, error) {
	if !hasKeyPrefix(text) {
		return Keys{}, notAKey(text)
	}

	_, encoded, _ := strings.Cut(text, ":")
	encoded = strings.Join(strings.Fields(encoded), "") // A terminal or YAML may have folded the line.
	if len(encoded) > base64.StdEncoding.EncodedLen(keyBytes) {
		return Keys{}, errors.New("other text, such as a comment or a second key, follows this follower's key; remove it")
	}
	b, err := base64.StdEncoding.Strict().DecodeString(encoded)
	if err != nil || len(b) != keyBytes {
		return Keys{}, errors.New("this follower's key is damaged or cut off; 'rescind keys follower' prints it again")
	}

	private := &privateKeys{child: [32]byte(b[32:]), parent: b[64:]}
	if strings.HasPrefix(text, relayPrefix) {
		private.own = b[64:]
		private.parent = ed25519.NewKeyFromSeed(private.own).Public().(ed25519.PublicKey)
	}
	return Keys{Digests: [32]byte(b), hidden: secret.Hide(private)}, nil
}

// notAKey returns the error for text that does not begin with a key's prefix.
func notAKey(text string) error {
	_, clusterKeyErr := keys.FromFile([]byte(text))
	switch {
	case text == "":
		return errors.New("the follower key is empty; 'rescind keys follower' prints it")
	case strings.Contains(text, followerPrefix), strings.Contains(text, relayPrefix):
		return errors.New("other text precedes the follower key; keep only what 'rescind keys follower' prints")
	case strings.HasPrefix(text, "$"):
		return errors.New("this is not a follower key, but a variable or a command that no shell has expanded")
	case clusterKeyErr == nil:
		return errors.New("this is not a follower key, and looks like the cluster key; 'rescind keys follower' derives " +
			"a follower key from that")
	}
	return errors.New("this is not a follower key; 'rescind keys follower' derives one from the cluster key")
}
