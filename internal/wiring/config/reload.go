package config

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
)

// Files returns the files from which the settings themselves were read: the
// settings file and a list of issuers of its own. Those that settings name are
// not among them.
func (c *Config) Files() []string { return slices.Clone(c.files) }

// CheckNotEmptied returns an error if next was read from an empty file, unless that file was empty for c too. An
// editor or a shell empties a file before it writes the new text, and a reload in between would drop every setting.
func (c *Config) CheckNotEmptied(next *Config) error {
	for _, path := range next.empty {
		if !slices.Contains(c.empty, path) {
			return fmt.Errorf("%s is empty, perhaps because it is being rewritten; to clear it on purpose, write {} "+
				"into a settings file or [] into a list of issuers", path)
		}
	}
	return nil
}

// differences returns the settings of c whose values differ from those in other.
func (c *Config) differences(other *Config) (differing []setting) {
	theirs := other.settings()
	for i, s := range c.settings() {
		if !isWrittenAlike(s.show(), theirs[i].show()) {
			differing = append(differing, s)
		}
	}
	return differing
}

// isWrittenAlike reports whether two values have the same YAML. It tries DeepEqual first, which is far cheaper.
func isWrittenAlike(a, b any) bool { return reflect.DeepEqual(a, b) || written(a) == written(b) }

// Changed returns the keys of the settings in which next differs from c.
func (c *Config) Changed(next *Config) (keys []string) {
	for _, s := range c.differences(next) {
		keys = append(keys, s.Key)
	}
	return keys
}

// NeedRestart returns the keys among Changed that a running node does not apply.
func (c *Config) NeedRestart(next *Config) (keys []string) {
	for _, s := range c.differences(next) {
		if !s.Live {
			keys = append(keys, s.Key)
		}
	}
	for key, pair := range map[string][2]string{
		"http.tls-cert-file": {c.HTTP.CertFile, next.HTTP.CertFile},
		"http.tls-key-file":  {c.HTTP.KeyFile, next.HTTP.KeyFile},
	} {
		if (pair[0] == "") != (pair[1] == "") { // another certificate will do, but not TLS that begins or ends
			keys = append(keys, key)
		}
	}
	if (len(c.Cluster.Members) == 0) != (len(next.Cluster.Members) == 0) { // a running node can only change its list
		keys = append(keys, "cluster.members")
	}
	slices.Sort(keys)
	return keys
}

// Given reports whether the setting key was set anywhere, if only to its default.
func (c *Config) Given(key string) bool { return c.sources[key] != "default" }

// Digest is the same on nodes with the same settings, apart from those in which nodes differ by nature, such as
// addresses and paths. It depends on no secret.
func (c *Config) Digest() [sha256.Size]byte {
	h := sha256.New()
	for _, s := range c.settings() {
		if !s.is(perNode) {
			fmt.Fprintf(h, "%q=%q\n", s.Key, written(s.show()))
		}
	}
	return [sha256.Size]byte(h.Sum(nil))
}
