//go:build !unix

package propagation

import "errors"

// Usage fails, because this system has no getrusage.
func (*Helper) Usage(bool, *Usage) error {
	return errors.New("measuring a follower's processor time and memory needs Linux")
}
