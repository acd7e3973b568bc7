// Package cleanenv keeps the variables of a developer's shell away from the tests. A test binary that links it starts
// without those that Rescind, its examples or the programs beside them read. Packages fixtures and proc import it, and
// a test in package repository names any other package that must.
//
// It leaves what finds and configures the tools, such as PATH and GOFLAGS, and what CI gives to a test, such as
// SQLTEST_POSTGRES. It changes nothing in a program that is not a test.
//
// The Go runtime reads GOMAXPROCS, GOMEMLIMIT and GOGC before this package runs, so they still limit the test binary.
// The programs that it starts get only the values that their test sets.
package cleanenv

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
)

const keepName = "TEST_ENVIRONMENT_IS_CLEAN"

// Keep is the variable that lets a test binary keep its environment. A child process inherits it. Add it when a test
// starts its own binary with an environment that does not come from os.Environ.
const Keep = keepName + "=1"

var prefixes = []string{"RESCIND_", "PG", "MYSQL_", "MARIADB_", "LIBMYSQL_", "OTEL_", "GRPC_"}

var names = slices.Concat(
	// Rescind reads these.
	[]string{"GOGC", "GOMAXPROCS", "GOMEMLIMIT", "NO_COLOR", "STATE_DIRECTORY", "TERM"},

	// The examples and the tests' programs read these.
	[]string{
		"ADDR", "ADMIN_TOKEN_FILE", "ALIAS", "AUTH_SECRET", "DATABASE_DSN", "DATABASE_URL", "FOLLOWER", "FRONT_ENDS",
		"ISSUER", "JWT_SECRET", "KEYS", "LIFETIME", "LISTEN_ADDR", "LOGIN", "NODES", "ORIGIN", "PARENTS", "PASSWORD",
		"PORT", "PRIVATE_KEY", "PUBLIC_KEY", "SECRET", "SHUTDOWN_DELAY", "USER_CLAIM",
	},

	// Shells and HTTP clients read these.
	[]string{"BASH_ENV", "CDPATH", "ENV", "ALL_PROXY", "all_proxy", "HTTP_PROXY", "http_proxy"},
)

// testHosts are the hosts that tests name: loopback, private networks, and what is reserved for examples.
const testHosts = "localhost,127.0.0.1,::1,127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,169.254.0.0/16," +
	"192.0.2.0/24,198.18.0.0/15,198.51.100.0/24,203.0.113.0/24,fc00::/7,2001:db8::/32," +
	".localhost,.test,.invalid,.example,example.com,example.net,example.org"

// IsCleared reports whether a test binary starts without the variable.
func IsCleared(name string) bool {
	hasPrefix := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	return hasPrefix || slices.Contains(names, name)
}

// This runs in init, so that a package needs no TestMain for it. Setenv and Unsetenv fail only for invalid names.
func init() {
	if !testing.Testing() || os.Getenv(keepName) != "" {
		return
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); IsCleared(name) {
			_ = os.Unsetenv(name)
		}
	}

	// HTTPS_PROXY stays, because a test that builds a program may have to download modules through it.
	direct := testHosts
	switch own := cmp.Or(os.Getenv("NO_PROXY"), os.Getenv("no_proxy")); own {
	case "":
	case "*": // It means every host only if it stands alone.
		direct = own
	default:
		direct += "," + own
	}
	_ = os.Setenv("NO_PROXY", direct)
	_ = os.Setenv("no_proxy", direct)

	_ = os.Setenv(keepName, "1")
}
