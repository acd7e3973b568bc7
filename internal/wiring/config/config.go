// Package config reads the settings of 'rescind serve' and of packages guard/auto and guard/gossipguard.
//
// Every setting is a key in the YAML file (nested: section, then key), an
// environment variable RESCIND_SECTION_KEY and a flag --section.key. A flag
// beats the environment, which beats the file, which beats the default, for each key
// by itself.
//
// A setting is declared in its section's file, section_NAME.go, as a field and a row. The row is the source of the key,
// the variable, the flag, the help text, [Config.Print] and the reference page.
//
// Every misspelt or invalid setting is refused, because a setting that is silently ignored is a hole in a security
// product. All errors are reported at once, each with its location and the expected form. Only the value that wins is
// checked, so that a flag can override a bad file.
//
// An empty environment variable counts as not set, because compose files and
// charts can't leave a variable out conditionally; its name is checked all the
// same. To empty a setting, use an empty flag (--nats.url=) or "" in the file.
// A key of the file without a value counts as not set, too. The one exception is the URL of a database, which may be
// empty only if the settings name another store.
//
// A relative path starts at the working directory. If nothing is there, a path
// that stands in a file starts at that file's directory.
//
// Secrets are read from files, except that [KeyVariable] may hold the cluster key.
// No message repeats a password in a URL, the value of a key that is unknown, or any
// other value that may be a secret: see [userfile.MayBeSecret].
//
// # Adding a setting
//
// The example is log.format. First, declare the setting. The small sections memory, shutdown, tracing and log share
// section_process.go. Add a field to the section's struct, and a row to the file's list of rows:
//
//	row("log.format", "text", choice(&c.Log.Format, "text", "json"), "log format: text or json", perNode),
//
// A row has the key, the default, the kind of value with its field and bounds, the help, and optional marks. codec.go
// has the kinds: onOff, number, duration, size, choice, text and listOf. settings.go has the marks:
//
//   - live: a reload applies a new value. cmd/node/internal/server/reloadable.go lists the parts that reload.
//   - perNode: the nodes of one cluster may differ in the setting, as in an address or a path.
//   - auto, autoAdmin: guard/auto applies it, and its section is not node, cluster, gossip, nats, data, store, follow
//     or one-time.
//   - row(...).membersOnly(why): a follower ignores the setting.
//
// Second, use the value where the settings become a package's Config: in member.go for the member, in package startup
// for the follower and the admin API, and in cmd/node/internal/server for everything else (api.go for the HTTP API,
// serve.go for logs). The value is already checked.
//
// Third, test its effect next to its use: load flags with config.Loader{Args: args}.Load(), and check the result.
//
// Last, run this package's tests with -update-reference. That rewrites docs/reference/configuration.md and the keys in
// package settingtext, and tests your setting as a flag, as a variable and in a file. If a test there needs a decision
// from you, its message says which.
//
// If the package that uses the value has a default or a bound for it, write that once, in package rules, and name the
// constant in the row, as cluster.max-members does. A rule that involves several settings goes into derive.go, or into
// conflicts.go of package rules if cluster.Config must obey it too.
package config

// Config holds the settings that are in effect on one node. [Loader.Load] makes it; all
// of its values are checked and nothing is left to be derived.
type Config struct {
	Node        Node
	Cluster     Cluster
	HTTP        HTTP
	Admin       Admin
	Events      Events
	GRPC        GRPC
	OAuth       OAuth
	Gossip      Gossip
	NATS        NATS
	Follow      Follow
	Data        Data
	Tokens      Tokens
	Revocations Revocations
	Memory      Memory
	Checks      Checks
	Issuer      Issuing
	OneTime     OneTime
	Store       Store
	Shutdown    Shutdown
	Tracing     Tracing
	Log         Log

	auto    bool                         // see Loader.Auto
	isLean  bool                         // see Loader.Lean
	key     *[]byte                      // from KeyVariable, or nil; a pointer, so that printing a Config hides it
	sources map[string]string            // of each key, for Print
	files   []string                     // that were read for this
	empty   []string                     // the files that held only white space
	read    func(string) ([]byte, error) // nil means readFile

	emptyWarnings []string // There is one for each of settingtext.Safeguards that is named without a value.
}
