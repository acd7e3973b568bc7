package compare

// Up to release 0.6, bench sessions is the name of bench issuer. The flags that only that benchmark has still
// select it, with the figures' names of those releases.

import (
	"flag"
	"fmt"
	"slices"
)

func addIssuerFlags(fs *flag.FlagSet) {
	const usage = "deprecated: runs bench issuer with this flag"
	fs.Int("callers", 0, usage)
	fs.String("dir", "", usage)
	fs.Duration("slice", 0, usage)
}

// selectsIssuer reports whether the parsed flags of bench sessions ask for bench issuer.
func selectsIssuer(fs *flag.FlagSet) (bool, error) {
	ofIssuer := oneGiven(fs, "callers", "dir", "slice")
	ofSessions := oneGiven(fs, "server", "calls", "small", "large", "idle")
	if ofIssuer != "" && ofSessions != "" {
		return false, fmt.Errorf("--%s selects bench issuer, which has no --%s; omit one of them", ofIssuer, ofSessions)
	}
	return ofIssuer != "", nil
}

// oneGiven returns one of the named flags that the command line has set, or "".
func oneGiven(fs *flag.FlagSet, names ...string) (given string) {
	fs.Visit(func(f *flag.Flag) {
		if slices.Contains(names, f.Name) {
			given = f.Name
		}
	})
	return given
}
