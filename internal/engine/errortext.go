package engine

import (
	"cmp"
	"regexp"
	"strings"
)

// inGoTerms wraps an error for programs that embed a node. Where the wrapped error's text names a setting of
// 'rescind serve', the wrapper's text names the corresponding field of Config.
type inGoTerms struct{ error }

func (e inGoTerms) Error() string { return withFieldNames(e.error.Error()) }
func (e inGoTerms) Unwrap() error { return e.error }

// String returns r.Text, reworded for programs that embed a node: where the text names a setting of 'rescind serve',
// the result names the corresponding field of Config.
func (r Reason) String() string { return withFieldNames(r.Text) }

// withFieldNames replaces each setting of 'rescind serve' that text mentions with the corresponding field of Config. It
// replaces only whole words, so that a host name such as nats.users.svc stays intact.
func withFieldNames(text string) string {
	return word.ReplaceAllStringFunc(phrases.Replace(text), func(w string) string { return cmp.Or(fieldNames[w], w) })
}

// word matches one word, which may be the name of a setting, a host name or a path.
var word = regexp.MustCompile(`[\w./-]*\w`)

// phrases replaces whole phrases in an error text. These phrases would make no sense if only the setting's name were
// swapped for a field's name.
var phrases = strings.NewReplacer(
	"checks.on-stale is reject", "Config.RejectStale is set",
	"set cluster.follow", "use package follower",
)

// fieldNames maps the settings of 'rescind serve' to their equivalents in the Go API.
var fieldNames = map[string]string{ // #nosec G101 -- names of settings
	"cluster.follow":                "package follower",
	"cluster.name":                  "Config.Cluster",
	"node.name":                     "Config.Name",
	"cluster.key-file":              "Config.Key",
	"cluster.transport-keys-file":   "Config.TransportKeys",
	"cluster.members":               "Config.Members",
	"cluster.max-members":           "Config.MaxMembers",
	"cluster.bootstrap":             "Config.Bootstrap",
	"cluster.join-timeout":          "Config.JoinTimeout",
	"cluster.forget-after":          "Config.ForgetAfter",
	"data.dir":                      "Config.DataDir",
	"gossip.bind":                   "Config.Gossip.Bind",
	"gossip.advertise":              "Config.Gossip.Advertise",
	"gossip.join":                   "Config.Gossip.Join",
	"nats.url":                      "Config.NATS.URL",
	"nats.embedded":                 "Config.NATS.Embed",
	"nats.creds-file":               "Config.NATS.CredsFile",
	"nats.nkey-file":                "Config.NATS.NKeyFile",
	"nats.token-file":               "Config.NATS.TokenFile",
	"nats.user":                     "Config.NATS.User",
	"nats.password-file":            "Config.NATS.PasswordFile",
	"nats.tls-ca-file":              "Config.NATS.CAFile",
	"nats.tls-cert-file":            "Config.NATS.CertFile",
	"nats.tls-key-file":             "Config.NATS.KeyFile",
	"store.kind":                    "store (Config.SQL, Memory, SharedLog or DataDir)",
	"store.empty-until":             "Config.Memory.EmptyUntil",
	"store.stream":                  "Config.SharedLog.Stream",
	"store.domain":                  "Config.SharedLog.Domain",
	"store.replicas":                "Config.SharedLog.Replicas",
	"store.max-bytes":               "Config.SharedLog.MaxBytes",
	"store.dangerously-assume-sync": "Config.SharedLog.DangerouslyAssumeSync",
}
