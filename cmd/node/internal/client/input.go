package client

import (
	"strings"

	"rescind/internal/base/userfile"
)

// MaxInput bounds a token or a secret in a file or on standard input, in bytes. The largest token fits even in
// UTF-16, which PowerShell writes.
const MaxInput = 128 << 10

// readToken returns the token in file or on standard input, without what saving or pasting has added.
func readToken(e Env, file string) (string, error) {
	text, err := ReadInput(e, file)
	if err != nil {
		return "", err
	}
	token := userfile.Token(text)
	if token == "" {
		return "", ErrNoInput
	}
	return token, nil
}

// ErrNoInput reports that the input is empty or blank.
var ErrNoInput = Usage("there is no token in the input")

// ReadInput returns the text of file, or of standard input if file is empty or "-".
func ReadInput(e Env, file string) (string, error) {
	var content []byte
	var err error
	if file == "" || file == "-" {
		content, err = userfile.ReadAll(e.Stdin, MaxInput)
	} else {
		content, err = userfile.Read(file, MaxInput)
	}
	if err != nil && strings.Contains(file, "eyJ") {
		return "", Usage("the argument looks like a token, not a file; put the token in a file or on standard " +
			"input, where other users of this machine cannot see it")
	}
	if err == nil {
		content, err = userfile.Text(content)
	}
	if err != nil {
		return "", Usage("read the token: %v", err)
	}
	return string(content), nil
}
