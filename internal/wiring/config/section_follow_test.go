package config

import (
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
		"":                      "refuse",
		"--follow.writes=allow": "allow",
		"--cluster.key-file=k":  "allow",
	} {
		c := mustLoad(t, strings.Fields("--store.url=postgres://db/app --follow.listen=:7947 "+more), nil, "")
		if c.Follow.Writes != want {
			t.Errorf("with %q, follow.writes is %s, want %s", more, c.Follow.Writes, want)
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
