package jwe

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
)

func TestLoadDoesNotRepeatAKeyGivenAsThePath(t *testing.T) {
	const key = "Zq8mW3vXc1LpT7yBn0RkdAh5Jf2GsYe9UoNi4KbCxVw="
	if _, err := Load(key); !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), key) {
		t.Errorf("got %v", err)
	}
}
