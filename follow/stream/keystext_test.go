package stream

import (
	"encoding/base64"
	"strings"
	"testing"

	"rescind/internal/protocol/keys"
)

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func TestKeysAreReadAsPeopleCopyThem(t *testing.T) {
	added, _ := keys.RingOf(clusterKey).Step()
	all := DeriveKeys(added.Text(), "c")
	for _, key := range []string{all.FollowerText(), all.RelayText()} {
		inSecret := inBase64(key + "\n")
		for form, text := range map[string]string{
			"CRLF and a byte-order mark":   "\uFEFF" + strings.ReplaceAll(key, "\n", "\r\n") + "\r\n",
			"quotes":                       ` "` + key + `" `,
			"a folded line":                key[:60] + "\n  " + key[60:],
			"an env file":                  "RESCIND_FOLLOW_KEY=" + key + "\r\n",
			"a shell script":               "export KEY='" + key + "'",
			"a quoted assignment":          `"RESCIND_FOLLOW_KEY=` + key + `"`,
			"YAML":                         "follow.key: " + key,
			"a Secret":                     inSecret,
			"a Secret without a line feed": inBase64(key),
			"the output of base64":         inSecret[:76] + "\n" + inSecret[76:] + "\n",
			"a line of a Secret":           "  RESCIND_FOLLOW_KEY: " + inSecret,
			"an env file in a Secret":      inBase64("RESCIND_FOLLOW_KEY=" + key + "\n"),
		} {
			got, err := ParseKeys(text)
			if err != nil || (got.FollowerText() != key && got.RelayText() != key) {
				t.Errorf("%s: got another key, or the error %v", form, err)
			}
		}
	}
}

func TestBadKeysNameTheirCause(t *testing.T) {
	key := DeriveKeys(clusterKey, "c").FollowerText()
	for text, want := range map[string]string{
		" \r\n":                            "empty",
		key[:100]:                          "cut off",
		inBase64(key[:100]):                "cut off",
		key + "  # for orders":             "follows",
		key + "\n" + key:                   "follows",
		"# for orders\n" + key:             "precedes",
		"A=1\nKEY=" + key:                  "precedes",
		"${FOLLOW_KEY}":                    "no shell has expanded",
		inBase64(string(make([]byte, 32))): "looks like the cluster key",
		key[len(followerPrefix):]:          "not a follower key",
	} {
		_, err := ParseKeys(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), key[20:28]) {
			t.Errorf("got %v, want %q without the key", err, want)
		}
	}
}

func FuzzParseKeys(f *testing.F) {
	all := DeriveKeys(clusterKey, "c")
	f.Add("KEY=" + all.FollowerText())
	f.Add(inBase64(all.RelayText()))
	f.Fuzz(func(t *testing.T, text string) {
		k, err := ParseKeys(text)
		if err != nil {
			return
		}
		if again, err := ParseKeys(k.FollowerText()); err != nil || again.Digests != k.Digests {
			t.Errorf("the key does not survive its own text: %v", err)
		}
	})
}
