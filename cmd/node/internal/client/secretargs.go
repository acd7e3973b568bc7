package client

import (
	"path/filepath"
	"strconv"
	"strings"

	"rescind/internal/base/userfile"
)

// secretArguments returns each argument that may be a secret, in all the forms in which an error may repeat it.
func secretArguments(args []string) (forms []string) {
	for _, arg := range args {
		for _, secret := range secretsIn(arg) {
			quoted := strconv.Quote(secret)
			asPath := strings.TrimPrefix(filepath.Clean(secret), `.\`) // Windows puts this before a name with a colon.
			forms = append(forms, secret, quoted[1:len(quoted)-1], userfile.Value(secret), asPath)
		}
	}
	return forms
}

// hideSecrets removes secrets from an error's text. The errors of cobra, of the file system and of the network all
// repeat their input, so no single command could prevent that.
func hideSecrets(text string, secrets []string) string {
	var hidden strings.Builder
	for text != "" {
		if length := lengthOfSecret(text, secrets); length > 0 {
			hidden.WriteString(userfile.Hidden)
			text = text[length:]
		} else {
			hidden.WriteByte(text[0])
			text = text[1:]
		}
	}
	return hidden.String()
}

const (
	minHidden = 6  // This keeps an argument such as "=" from garbling the message.
	minPrefix = 16 // Errors shorten a long value, but not to less than this.
)

// lengthOfSecret returns how many bytes at the start of text repeat one of the secrets, or the start of a long one.
func lengthOfSecret(text string, secrets []string) (longest int) {
	for _, secret := range secrets {
		common := 0
		for common < min(len(text), len(secret)) && text[common] == secret[common] {
			common++
		}
		isWhole := common == len(secret) && common >= minHidden
		if isWhole || common >= minPrefix {
			longest = max(longest, common)
		}
	}
	return longest
}

// secretsIn returns the parts of an argument that may be secrets. A key may start with a dash, and then looks like a
// flag.
func secretsIn(arg string) (secrets []string) {
	if !strings.HasPrefix(arg, "-") {
		if userfile.MayBeSecret(arg) {
			return []string{arg}
		}
		return nil
	}
	name, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	if userfile.NameMayBeSecret(name) {
		secrets = append(secrets, arg, name, value)
	} else if userfile.MayBeSecret(value) {
		secrets = append(secrets, value)
	}
	return secrets
}
