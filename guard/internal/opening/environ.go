package opening

import (
	"os"
	"slices"
	"strings"

	"rescind/internal/wiring/settingtext"
)

// Environ returns the variables that describe the node. If getenv is not nil, its values for the given names replace
// the process's RESCIND_* variables. The process's other variables stay, because they reveal the platform.
func Environ(getenv func(string) string, names []string) []string {
	if getenv == nil {
		return os.Environ()
	}
	pairs := slices.DeleteFunc(os.Environ(), func(pair string) bool {
		return strings.HasPrefix(pair, settingtext.Prefix)
	})
	for _, name := range names {
		if value := getenv(name); value != "" {
			pairs = append(pairs, name+"="+value)
		}
	}
	return pairs
}
