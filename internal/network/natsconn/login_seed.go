package natsconn

import (
	"errors"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"rescind/internal/userfile"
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

// readSeedFile ends the text with a line break, without which nkeys does not find the last block.
func readSeedFile(path string) ([]byte, error) {
	text, err := userfile.ReadText(path, userfile.MaxBytes)
	if err != nil {
		return nil, err
	}
	return []byte(userfile.Value(string(text)) + "\n"), nil
}
