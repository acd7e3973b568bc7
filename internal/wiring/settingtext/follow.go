package settingtext

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"rescind/follow/stream"
	"rescind/internal/base/userfile"
)

// These settings describe a follower. Package config has their help texts.
var (
	Parents       = Shared[[]string]{Key: "cluster.follow", Parse: parents}
	FollowKey     = Shared[string]{Key: "follow.key", Parse: followKey, IsSecret: true}
	FollowKeyFile = Shared[string]{Key: "follow.key-file", Parse: AnyText}
)

// hostAndPort keeps out a key, which also has one colon, and which a failed dial would log.
var hostAndPort = regexp.MustCompile(`^[\w.+:%\[\]-]+:(\d{1,5}|[a-z][a-z\d-]{0,14})$`)

// IsNoParent reports whether text is the value of Parents with which package followguard opens a guard without one.
func IsNoParent(text string) bool { return strings.EqualFold(userfile.Value(text), "none") }

// Parent accepts the address of one parent.
func Parent(address string) (string, error) {
	const want = "the members' follow.listen addresses, each host:port or dns+name:port"
	mistake := AddressMistake(address)
	switch {
	case IsNoParent(address):
		mistake = "none works only with package guard/followguard, and only as the whole value"
	case isNumber(strings.TrimPrefix(address, ":")):
		mistake = "this is only a port, so put the login service's host before it, as in login:7947"
	}

	if mistake != "" {
		return "", fmt.Errorf("%s; %s", want, mistake)
	}
	if !hostAndPort.MatchString(address) || stream.CheckAddress(address) != nil {
		return "", errors.New(want)
	}
	return address, nil
}

func parents(list string) ([]string, error) {
	addresses := Split(list)
	for _, address := range addresses {
		if _, err := Parent(address); err != nil {
			return nil, err
		}
	}
	return addresses, nil
}

// Split returns the elements of a list that is written with commas.
func Split(list string) (all []string) {
	for s := range strings.SplitSeq(list, ",") {
		if s = strings.TrimSpace(s); s != "" {
			all = append(all, s)
		}
	}
	return all
}

func followKey(text string) (string, error) {
	if _, err := stream.ParseKeys(text); err != nil {
		return "", fmt.Errorf("the whole text of a follower key: %w", err)
	}
	return text, nil
}

// FollowKeyFromFile returns the key in the file that follow.key-file names. Errors never repeat the content.
func FollowKeyFromFile(path string) (string, error) {
	text, err := userfile.ReadText(path, userfile.MaxBytes)
	if err != nil {
		return "", fmt.Errorf("%s: %w", FollowKeyFile.Key, userfile.Redact(err))
	}
	if _, err := stream.ParseKeys(string(text)); err != nil {
		return "", fmt.Errorf("%s: %w", FollowKeyFile.Key, err)
	}
	return string(text), nil
}
