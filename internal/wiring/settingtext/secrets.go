package settingtext

import (
	"bytes"
	"fmt"

	"rescind/internal/base/userfile"
	"rescind/internal/protocol/keys"
)

// KeyVariable holds the cluster key itself, for platforms without secret files. It is not a setting, so it is never
// a flag or a key of the settings file, and is never printed.
const KeyVariable = "RESCIND_CLUSTER_KEY"

// KeyFromVariable returns the key in text, which is the value of KeyVariable. keyFileSource says where cluster.key-file
// is set, and is empty if that is not set. The problems never repeat the text.
func KeyFromVariable(text, keyFileSource string) ([]byte, []Problem) {
	key, err := keys.FromFile([]byte(userfile.Value(text)))
	problem := Problem{Key: KeyVariable, Source: "environment"}
	switch {
	case keyFileSource != "":
		problem.Want = "set either this or cluster.key-file (" + keyFileSource + ")"
	case err != nil && wrapping(text) != "":
		problem.Want = "the value " + wrapping(text)
	case err != nil:
		problem.Want = "use 32 random bytes in base64 or hex, as `openssl rand -base64 32` prints them, or the content " +
			"of a key file; the path of a file belongs in " + Variable(KeyFile.Key)
	default:
		return key, nil
	}
	return key, []Problem{problem}
}

// KeyFromFile returns the key in the file that cluster.key-file names, or nil if path is empty. Errors never repeat the
// content.
func KeyFromFile(path string, read func(path string) ([]byte, error)) ([]byte, error) {
	b, err := Secret(KeyFile.Key, path, read)
	if b == nil || err != nil {
		return nil, err
	}
	key, err := keys.FromFile([]byte(userfile.Value(string(b))))
	if err != nil && wrapping(string(b)) != "" {
		return nil, fmt.Errorf("%s: %s does not hold a key; its content %s", KeyFile.Key, path, wrapping(string(b)))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %s does not hold a key; %w", KeyFile.Key, path, err)
	}
	return key, nil
}

// wrapping says what a copy from an env file or a Kubernetes Secret has left around a cluster key, or returns "".
func wrapping(text string) string {
	if userfile.HasAssignment([]byte(text)) {
		return "begins with a variable's name; remove everything up to the first ="
	}
	decoded, _ := keys.DecodeHMACSecret([]byte(userfile.Value(text)), keys.Base64)
	if _, err := keys.FromFile(decoded); err == nil {
		return "is a key in a second layer of base64, as in the data of a Kubernetes Secret; decode it once"
	}
	return ""
}

// Secret reads the file of the setting key without the white space around its
// content. It returns nil if path is empty, and never nil otherwise.
func Secret(key, path string, read func(path string) ([]byte, error)) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	b, err := read(path)
	if err == nil {
		b, err = userfile.Text(b)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: use the path of a file that can be read: %w", key, userfile.Redact(err))
	}
	return append([]byte{}, bytes.TrimSpace(b)...), nil
}
