package auto

import (
	"os"
	"slices"
	"strings"

	"rescind/internal/wiring/config"
)

// environ returns the variables that describe the node. If getenv is not nil, it replaces the process's RESCIND_*
// variables. The process's other variables stay, because they reveal the platform.
func environ(getenv func(string) string) []string {
	if getenv == nil {
		return os.Environ()
	}
	pairs := slices.DeleteFunc(os.Environ(), func(pair string) bool { return strings.HasPrefix(pair, "RESCIND_") })
	for _, name := range config.Variables() {
		if value := getenv(name); value != "" {
			pairs = append(pairs, name+"="+value)
		}
	}
	return pairs
}
