package client

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSecretIsHiddenInsideAnAbsolutePath(t *testing.T) {
	const password = "Zk3vQ8pL"
	const url = "redis://app:" + password + "@127.0.0.1/app"
	text := "open " + filepath.Join(t.TempDir(), url, "admin.token")

	got := hideSecrets(text, secretArguments([]string{"--dir=" + url}))
	if strings.Contains(got, password) || !strings.HasSuffix(got, "admin.token") {
		t.Errorf("the message is %q", got)
	}
}
