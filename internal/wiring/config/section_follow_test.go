package config

import (
	"encoding/base64"
	"strings"
	"testing"

	"rescind/follow/stream"
)

func followerKey(cluster string) string {
	return stream.DeriveKeys(make([]byte, 32), cluster).FollowerText()
}

func TestFollowersMayWriteOnlyWithAGivenKeyOrByRequest(t *testing.T) {
	t.Parallel()
	for more, want := range map[string]string{
		"":                        "refuse",
		"--follow.writes=allow":   "allow",
		"--follow.writes=logouts": "logouts",
		"--cluster.key-file=k":    "logouts",
	} {
		c := mustLoad(t, strings.Fields("--store.url=postgres://db/app --follow.listen=:7947 "+more), nil, "")
		if c.Follow.Writes != want {
			t.Errorf("with %q, follow.writes is %s, want %s", more, c.Follow.Writes, want)
		}
		if limits, _ := c.Follow.Limits().Resolved(); limits.LogoutsOnly == (want == "allow") {
			t.Errorf("with %q, the limits are %+v", more, limits)
		}
	}
}

func TestFollowKeyIsNeverShown(t *testing.T) {
	t.Parallel()
	key := followerKey("a")
	part := key[20:30]
	const follow = "--cluster.follow=auth:7947 --follow.key="

	if printed := print(t, mustLoad(t, strings.Fields(follow+key), nil, "")); strings.Contains(printed, part) {
		t.Errorf("Print shows the key:\n%s", printed)
	}
	for args, want := range map[string]string{
		follow + key[:60]:                      "cut off",
		follow + key[19:]:                      "not a follower key",
		follow + key + " --follow.key-file=f":  "either this or follow.key-file",
		follow + key + " --cluster.key-file=f": "either this or cluster.key-file",
		"--follow.key=" + key:                  "set cluster.follow",
		"--cluster.follow=" + key:              "host:port",
	} {
		_, err := load(strings.Fields(args), nil, "")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want %q without the key", err, want)
		}
	}
}

func TestBadAddressesNameTheirCause(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{
		"cluster.follow=http://login:7947":      "remove its scheme",
		"cluster.follow=tcp://10.0.0.1:7947":    "remove its scheme",
		"cluster.follow=7947":                   "put the login service's host before it",
		"cluster.follow=:7947":                  "put the login service's host before it",
		"cluster.follow=login":                  "the port is missing",
		"cluster.follow=login:79470":            "at most 65535",
		"cluster.follow=a:7947,dns+login:79470": "at most 65535",
		"cluster.follow=login:7947/":            "not a number",
		"cluster.follow=login:feed":             "not a number",
		"cluster.follow=a:7947 b:7947":          "no blank",
		"cluster.follow=FOLLOW=login:7947":      "a variable's name",
		"cluster.follow=none":                   "only with package guard/followguard",
		"follow.listen=7947":                    "such as :7947",
		"follow.listen=:79470":                  "at most 65535",
		"follow.listen=tcp://:7947":             "remove its scheme",
		"follow.listen=LISTEN=:7947":            "a variable's name",
	} {
		_, err := load([]string{"--" + flag}, nil, "")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "127.0.0.1") {
			t.Errorf("%s: got %v, want %q without advice to use loopback", flag, err, want)
		}
	}
}

func TestWrappedClusterKeysNameTheirCause(t *testing.T) {
	t.Parallel()
	key := base64.StdEncoding.EncodeToString([]byte("T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb"))
	for text, want := range map[string]string{
		KeyVariable + "=" + key:                        "a variable's name",
		base64.StdEncoding.EncodeToString([]byte(key)): "decode it once",
	} {
		_, err := Loader{Environ: []string{KeyVariable + "=" + text}}.Load()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), text[20:30]) {
			t.Errorf("got %v, want %q without the key", err, want)
		}
	}
}
