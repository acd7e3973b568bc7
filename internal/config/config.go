// Package config reads the settings of 'rescind serve' and of package guard/auto.
//
// Every setting is a key in the YAML file (nested: section, then key), an
// environment variable RESCIND_SECTION_KEY and a flag --section.key. A flag
// beats the environment, which beats the file, which beats the default, for each key
// by itself.
//
// A setting is declared in its section's file, section_NAME.go, as a field and a row. The row is the source of the key,
// the variable, the flag, the help text, [Config.Print] and the reference page. CONTRIBUTING.md shows how to add one.
//
// Every misspelt or invalid setting is refused, because a setting that is silently ignored is a hole in a security
// product. All errors are reported at once, each with its location and the expected form. Only the value that wins is
// checked, so that a flag can override a bad file.
//
// An empty environment variable counts as not set, because compose files and
// charts can't leave a variable out conditionally; its name is checked all the
// same. To empty a setting, use an empty flag (--nats.url=) or "" in the file.
// A key of the file without a value counts as not set, too.
//
// A relative path starts at the working directory. If nothing is there, a path
// that stands in a file starts at that file's directory.
//
// Secrets are read from files, except that [KeyVariable] may hold the cluster key.
// No message repeats a secret, a password in a URL, or the value of a key that
// is unknown.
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
	Metrics     Metrics
	Tracing     Tracing
	Log         Log

	auto    bool                         // see Loader.Auto
	key     *[]byte                      // from KeyVariable, or nil; a pointer, so that printing a Config hides it
	sources map[string]string            // of each key, for Print
	files   []string                     // that were read for this
	empty   []string                     // the files that held only white space
	read    func(string) ([]byte, error) // nil means readFile
}
