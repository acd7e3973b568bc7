package natsconn

import (
	"errors"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"rescind/internal/base/userfile"
)

// credsOption is nats.UserCredentials for a file that package userfile reads, at each connection.
func credsOption(path string) nats.Option {
	userJWT := func() (string, error) {
		text, err := readSeedFile(path)
		if err != nil {
			return "", err
		}
		defer clear(text)
		return nkeys.ParseDecoratedJWT(text)
	}
	return nats.UserJWT(userJWT, signer(path))
}

// signer signs the server's nonce with the seed that the file holds at that moment.
func signer(path string) nats.SignatureHandler {
	return func(nonce []byte) ([]byte, error) {
		pair, err := readSeed(path)
		if err != nil {
			return nil, err
		}
		defer pair.Wipe()
		return pair.Sign(nonce)
	}
}

// userKey returns the public key of the user whose seed is in the file.
func userKey(path string) (string, error) {
	pair, err := readSeed(path)
	if err != nil {
		return "", err
	}
	defer pair.Wipe()
	public, err := pair.PublicKey()
	if err == nil && !nkeys.IsValidPublicUserKey(public) {
		return "", errors.New("the seed is not that of a user")
	}
	return public, err
}

func readSeed(path string) (nkeys.KeyPair, error) {
	text, err := readSeedFile(path)
	if err != nil {
		return nil, err
	}
	defer clear(text)
	return nkeys.ParseDecoratedNKey(text)
}

// readSeedFile returns the file in the only form in which nkeys finds its blocks: each line ends with a line break, is
// not empty, and has no blanks around it.
func readSeedFile(path string) ([]byte, error) {
	text, err := userfile.ReadText(path, userfile.MaxBytes)
	if err != nil {
		return nil, err
	}

	var lines []byte
	for line := range strings.Lines(userfile.Value(string(text))) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line+"\n"...)
		}
	}
	return lines, nil
}
