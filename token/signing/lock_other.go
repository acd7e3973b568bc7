//go:build !unix && !windows

package signing

// lockKeyFile does nothing on this platform, so only one process may rotate the keys.
func lockKeyFile(string) (unlock func(), err error) { return func() {}, nil }
