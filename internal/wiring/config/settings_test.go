package config

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"rescind/internal/testing/fixtures"
)

// good holds three values for each setting whose forms or bounds deserve a test. All are accepted, the first is not the
// default, and neighbours differ once read. Any other setting gets its values from samples.
var good = map[string][3]string{
	"admin.addr":                {"127.0.0.1:1", ":2", "0.0.0.0:3"},
	"admin.client-names":        {"cn:a", "dns:b.example, uri:spiffe://c/d", "cn:e f"},
	"admin.rate":                {"1", "2", "30"},
	"checks.certificate-header": {"Client-Cert", "X-Cert", "c"},
	"checks.max-staleness":      {"1ns", "2s", "3s"},
	"checks.on-stale":           {"reject", "serve", "auto"},
	"checks.token-cookie":       {"a", "__Host-token", "b.c"},
	"checks.token-headers":      {"X-Token", "Authorization, X-Token", "Cf-Access-Jwt-Assertion"},
	"checks.token-query":        {"access_token", "t", "x-y"},
	"checks.token-schemes":      {"JWT", "Bearer, JWT", "Token"},
	"checks.version-wait":       {"1ms", "2s", "1m"},
	"cluster.follow":            {"127.0.0.1:1", "dns+localhost:2, 127.0.0.1:3", "localhost:4"},
	"cluster.forget-after":      {"11s", "2h", "3h"},
	"cluster.join-timeout":      {"1s", "2s", "3m"},
	"cluster.max-members":       {"3", "10", "1000"},
	"cluster.members":           {"a", "b,a, c", "e,f,g,h,i"},
	"cluster.name":              {"x", "y-1", "z_2"},
	"data.dir":                  {"d1", "/d 2", "null"},
	"events.email":              {"subject", "refuse", "subject"},
	"events.poll-max":           {"1", "2", "500"},
	"events.poll-wait":          {"1s", "90s", "5m"},
	"events.queue-bytes":        {"1", "2", "3_000"},
	"follow.key":                {followerKey("a"), followerKey("b"), followerKey("c")},
	"follow.listen":             {"127.0.0.1:1", "127.0.0.1:2", "[::1]:0"},
	"follow.max":                {"1", "2", "3_000"},
	"follow.max-age":            {"1s", "5m", "1h"},
	"follow.snapshots":          {"1", "2", "3"},
	"follow.writes":             {"refuse", "allow", "refuse"},
	"follow.writes-per-second":  {"1", "2", "3_000"},
	"gossip.advertise":          {"localhost", "::1", "127.0.0.1:6"},
	"gossip.bind":               {"127.0.0.1:1", "127.0.0.2", "[::1]:0"},
	"gossip.join":               {"127.0.0.1:1", "dns+localhost:2, 127.0.0.1:3", "localhost"},
	"grpc.addr":                 {"127.0.0.1:1", ":2", "0.0.0.0:3"},
	"http.addr":                 {"127.0.0.1:1", "0.0.0.0:2", ":3"},
	"http.client-rate":          {"1", "2", "3_0"},
	"http.cors-origins": {
		"https://a.example", "http://localhost:3000, https://b.example", "https://c.example:8443",
	},
	"http.trusted-proxies":       {"10.0.0.0/8", "127.0.0.1, ::1", "fd00::/8"},
	"issuer.access-lifetime":     {"1m", "5m", "10m"},
	"issuer.algorithm":           {"RS256", "EdDSA", "ES256"},
	"issuer.audience":            {"a", "b, c", "d,e"},
	"issuer.claims-max-bytes":    {"1KiB", "6KiB", "1B"},
	"issuer.idle-timeout":        {"1h", "2h", "3h"},
	"issuer.refresh-grace":       {"1s", "5s", "1m"},
	"issuer.refresh-mode":        {"strict", "available", "strict"},
	"issuer.rotate-every":        {"24h", "48h", "72h"},
	"issuer.session-lifetime":    {"24h", "48h", "72h"},
	"issuer.single-session":      {"subject", "client", "off"},
	"issuer.single-session-mode": {"strict", "available", "strict"},
	"issuer.url":                 {"https://a.example", "https://b.example/x", "https://c.example"},
	"log.format":                 {"json", "text", "json"},
	"log.level":                  {"debug", "warn", "error"},
	"memory.limit":               {"1MiB", "3GiB", "1537KiB"},
	"nats.embedded":              {"true", "127.0.0.1:7", "false"},
	"nats.url":                   {"nats://127.0.0.1:1", "tls://localhost", "ws://127.0.0.1:3,wss://[::1]:4"},
	"oauth.issuer":               {"https://a", "https://b/c", "http://127.0.0.1:8080"},
	"oauth.resource":             {"https://a", "https://b/c", "https://d"},
	"oauth.status-list-size":     {"8", "1_048_576", "16777216"},
	"oauth.status-list-ttl":      {"1s", "90s", "1h"},
	"one-time.buckets":           {"1", "16", "64"},
	"one-time.on-double-use":     {"end-session", "report", "end-session"},
	"one-time.replicas":          {"3", "5", "1"},
	"revocations.ack":            {"majority", "all", "3"},
	"revocations.isolated":       {"refuse", "accept", "refuse"},
	"revocations.issuer-share":   {"1", "100", "3_0"},
	"revocations.max":            {"1", "2", "3_000"},
	"shutdown.delay":             {"0s", "1s", "100h"},
	"store.domain":               {"a", "b", "c"},
	"store.empty-until":          {"2020-01-01T00:00:00Z", "2021-02-03T04:05:06+02:00", "2022-01-01T00:00:00.5Z"},
	"store.kind":                 {"jetstream", "disk", "jetstream"},
	"store.max-bytes":            {"1MiB", "512MiB", "30GiB"},
	"store.replicas":             {"3", "5", "1"},
	"store.stream":               {"a", "b", "c"},
	"store.url":                  {"postgres://a/b", "mysql://c@d/e", "postgresql:///f?host=g"},
	"store.url-file":             {"a", "b", "c"},
	"tokens.cache-size":          {"1", "100_000", "10000000"},
	"tokens.issuers":             {"i1.yaml", "i2.yaml", "i3.yaml"},
	"tokens.leeway":              {"0s", "1s", "60s"},
	"tokens.max-lifetime":        {"1m", "90m", "43920h"},
	"tokens.signature-cache":     {"0", "1", "3_000"},
	"tracing.otlp-endpoint":      {"http://c:4318", "https://c/v1/traces", "http://127.0.0.1:1"},
}

// samples returns three values of a setting, as described at good. For a setting that is not listed there, it tries
// the words with which the setting refuses a wrong value, which name its bounds or choices, and then common values.
func samples(t *testing.T, key string) [3]string {
	t.Helper()
	if values, listed := good[key]; listed {
		return values
	}
	var candidates, found []string
	var refusal *Error
	if _, err := load([]string{"--" + key + "=?"}, needs[key], ""); errors.As(err, &refusal) {
		candidates = strings.Fields(strings.ReplaceAll(refusal.Problems[0].Want, ",", ""))
	}
	seen := []Config{settled(mustLoad(t, nil, needs[key], ""))}
	for _, v := range append(candidates, "1", "2", "3", "1s", "1m", "1h") {
		c, err := load([]string{"--" + key + "=" + v}, needs[key], "")
		if err == nil && !slices.ContainsFunc(seen, func(other Config) bool { return reflect.DeepEqual(settled(c), other) }) {
			seen, found = append(seen, settled(c)), append(found, v)
		}
		if len(found) == 3 {
			return [3]string(found)
		}
	}
	if len(found) == 0 {
		t.Fatalf("no value of %s was found; list three in good, in settings_test.go", key)
	}
	all := Settings()
	byDefault := all[slices.IndexFunc(all, func(s Setting) bool { return s.Key == key })].Default
	if len(found) == 1 {
		found = append(found, byDefault)
	}
	return [3]string{found[0], found[1], found[0]}
}

// needs are variables without which a setting is refused.
var needs = map[string][]string{
	"follow.key":        {"RESCIND_CLUSTER_FOLLOW=127.0.0.1:1"},
	"follow.key-file":   {"RESCIND_CLUSTER_FOLLOW=127.0.0.1:1"},
	"store.empty-until": {"RESCIND_STORE_KIND=memory"},
	"store.url":         {"RESCIND_CLUSTER_KEY_FILE=k"},
	"store.url-file":    {"RESCIND_CLUSTER_KEY_FILE=k"},
	"cluster.members":   {"RESCIND_NATS_URL=nats://127.0.0.1:1", openCluster},
	"one-time.strict":   {"RESCIND_NATS_URL=nats://127.0.0.1:1", openCluster},
	"store.kind":        {"RESCIND_NATS_URL=nats://127.0.0.1:1", openCluster},
	"gossip.bind":       {openCluster},
	"gossip.join":       {openCluster},
	"nats.embedded":     {openCluster},
	"nats.url":          {openCluster},
}

// openCluster lets a node with a disk have peers without cluster.members.
const openCluster = "RESCIND_CHECKS_ON_STALE=serve"

// load reads settings with a file system that holds file as node.yaml and the
// issuer lists of good. With an empty file no --config is given.
func load(args, environ []string, file string) (*Config, error) {
	if file != "" {
		args = append([]string{"--config", "node.yaml"}, args...)
	}
	return Loader{Args: args, Environ: environ, ReadFile: func(path string) ([]byte, error) {
		if path == "node.yaml" {
			return []byte(file), nil
		}
		if n, ok := strings.CutSuffix(path, ".yaml"); ok && n[0] == 'i' {
			return fmt.Appendf(nil, "- {issuer: 'https://%s', jwks-file: f}", n), nil
		}
		return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	}}.Load()
}

func inFile(key, value string) string {
	section, name, _ := strings.Cut(key, ".")
	return fmt.Sprintf("%s:\n  %s: %q\n", section, name, value)
}

// settled returns c without the fields that record where its values came from.
func settled(c *Config) Config {
	bare := *c
	bare.sources, bare.read, bare.files = nil, nil, nil
	bare.emptyWarnings = nil
	return bare
}

func TestMain(m *testing.M) {
	fixtures.CollectLessGarbage()
	m.Run()
}

// TestPrecedence: for every key, a flag beats the environment, which beats the
// file, which beats the default, whichever of them are given, and a value
// means the same in all of them.
func TestPrecedence(t *testing.T) {
	t.Parallel()
	forms := []string{"--key value", "--key=value", "-key value"}
	for i, s := range Settings() {
		t.Run(s.Key, func(t *testing.T) {
			values := samples(t, s.Key)
			asFlag := map[string]*Config{}
			for _, v := range append(values[:], s.Default) {
				asFlag[v], _ = load([]string{"--" + s.Key + "=" + v}, needs[s.Key], "") // checkPrecedence reports a nil.
			}
			oneForm := []string{forms[i%len(forms)]} // The keys take turns.
			for _, file := range []bool{false, true} {
				for _, environment := range []string{"unset", "empty", "set"} {
					for _, form := range append([]string{""}, fixtures.Sample(oneForm, forms)...) {
						checkPrecedence(t, s, values, asFlag, file, environment, form)
						values = [3]string{values[1], values[2], values[0]} // each source gets each value
					}
				}
			}
		})
	}
}

// checkPrecedence gives s the first of the values in a file, the second in the environment and the third as a flag of
// the given form. It leaves out the sources that are false, unset or empty. asFlag has the result of each value alone.
func checkPrecedence(
	t *testing.T, s Setting, values [3]string, asFlag map[string]*Config, hasFile bool, environment, form string,
) {
	var args, environ []string
	file, want, source := "", s.Default, "default"
	if hasFile {
		file, want, source = inFile(s.Key, values[0]), values[0], "node.yaml:2"
	}
	switch environment {
	case "empty":
		environ = []string{s.Env + "="} // counts as not set
	case "set":
		environ = []string{s.Env + "=" + values[1]}
		want, source = values[1], s.Env
	}
	if form != "" {
		want, source = values[2], "--"+s.Key
		args = map[string][]string{
			"--key value": {"--" + s.Key, want},
			"--key=value": {"--" + s.Key + "=" + want},
			"-key value":  {"-" + s.Key, want},
		}[form]
	}
	if strings.HasPrefix(s.Key, urlKey) && want == "" {
		return // An empty URL is not the same as none: see TestEmptyDatabaseURL.
	}
	got, err := load(args, append(environ, needs[s.Key]...), file)
	if err != nil {
		t.Fatal(err)
	}
	if from, _, _ := strings.Cut(got.sources[s.Key], ","); from != source {
		t.Fatalf("%s is from %s, want %s", s.Key, from, source)
	}
	direct := asFlag[want]
	if direct == nil {
		t.Fatalf("%s refuses %q as a flag", s.Key, want)
	}
	if !reflect.DeepEqual(settled(got), settled(direct)) {
		t.Fatalf("%s as %q from %s gives %+v, as a flag %+v", s.Key, want, source, got, direct)
	}
}

// TestRoundTrip: each way of setting a key has the same effect, has one at
// all, and what Print shows loads to the same settings.
func TestRoundTrip(t *testing.T) {
	t.Parallel()
	standard := mustLoad(t, nil, nil, "")
	for _, s := range Settings() {
		values := samples(t, s.Key)
		for k, v := range values[:fixtures.Sample(1, len(values))] {
			byFlag := settled(mustLoad(t, []string{"--" + s.Key, v}, needs[s.Key], ""))
			byEnviron := settled(mustLoad(t, nil, append([]string{s.Env + "=" + v}, needs[s.Key]...), ""))
			byFile := mustLoad(t, nil, needs[s.Key], inFile(s.Key, v))
			if !reflect.DeepEqual(byFlag, byEnviron) || !reflect.DeepEqual(byFlag, settled(byFile)) {
				t.Errorf("%s=%s is\n%+v as a flag,\n%+v as a variable,\n%+v in the file", s.Key, v, byFlag, byEnviron, byFile)
			}
			if k == 0 && reflect.DeepEqual(byFlag, settled(standard)) {
				t.Errorf("%s has no effect", s.Key)
			}
			if s.Key == "follow.key" {
				continue // Print hides the key: see TestFollowKeyIsNeverShown.
			}
			printed := print(t, byFile)
			if again := mustLoad(t, nil, nil, printed); !reflect.DeepEqual(settled(again), byFlag) {
				t.Errorf("%s=%s is %+v after Print, was %+v\n%s", s.Key, v, again, byFlag, printed)
			}
		}
	}
	for key := range good {
		if standard.sources[key] == "" {
			t.Errorf("the test has values for %s, which is not a setting", key)
		}
	}
}

// TestPrintAnyText: whatever a value holds, Print quotes it so that it reads
// back.
func TestPrintAnyText(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{
			"null", "~", "true", "a: b", "# x", "a\nb\n", "\n", " a", "- a", "*a", "&a", "!a b",
			"<<", "a\x00", "\ufeff", "0x1", "\u2028", "'\"", "%", "@", "\t",
		})).Draw(rt, "text")
		c := settled(mustLoad(t, []string{"--node.name=" + text, "--nats.creds-file=" + text}, nil, ""))
		again := settled(mustLoad(t, nil, nil, print(t, &c)))
		if !reflect.DeepEqual(c, again) {
			rt.Fatalf("%q reads back as %q", text, again.Node.Name)
		}
	})
}

func mustLoad(t *testing.T, args, environ []string, file string) *Config {
	t.Helper()
	c, err := load(args, environ, file)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func print(t *testing.T, c *Config) string {
	t.Helper()
	var out strings.Builder
	if err := c.Print(&out, false); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestHelpNamesEverySetting(t *testing.T) {
	var out strings.Builder
	if _, err := (Loader{Args: []string{"--no.such", "x", "--help"}}).Load(); !errors.Is(err, flag.ErrHelp) {
		t.Error(err)
	}
	if err := WriteUsage(&out, "rescind serve"); err != nil {
		t.Fatal(err)
	}
	for _, s := range Settings() {
		if !strings.Contains(out.String(), "--"+s.Key+" ("+s.Env) || !strings.Contains(out.String(), s.Doc) {
			t.Errorf("--help does not show %s", s.Key)
		}
		if s.Doc == "" || strings.Contains(s.Doc, "\n") {
			t.Errorf("the doc of %s is not one line", s.Key)
		}
	}
}

// TestAnyFile: no file makes the reader panic.
func TestAnyFile(t *testing.T) {
	part := rapid.SampledFrom([]string{
		"tokens:", "issuers:", "gossip:", "join:", "\n", "  ", "- ", "[", "]", "{", "}", "a", ": ", "&a ",
		"*a", "!!int ", "? ", "---\n", "...\n", "# x", "\t", "\"", "<<", "|", "null", "\x00", "%YAML 1.1",
	})
	rapid.Check(t, func(t *rapid.T) {
		file := strings.Join(rapid.SliceOfN(part, 1, 20).Draw(t, "file"), "")
		c, err := load(nil, nil, file)
		var several *Error
		if (c == nil) == (err == nil) || err != nil && !errors.As(err, &several) {
			t.Fatalf("%q: %v, %v", file, c, err)
		}
	})
}

// TestSecretFiles: every setting for a file is either known to hold a secret or known not
// to, so that a new one is not left out by its name.
func TestSecretFiles(t *testing.T) {
	open := []string{
		"http.tls-cert-file", "admin.tokens-file", "admin.client-ca-file", "admin.client-crl-file", "oauth.clients-file",
		"events.receivers-file", "nats.tls-ca-file", "nats.tls-cert-file", "tokens.issuers.jwks-file",
	}
	check := func(key string) {
		if strings.HasSuffix(key, "-file") && secretFile.MatchString(key) == slices.Contains(open, key) {
			t.Errorf("%s: is its file for others to read or not?", key)
		}
	}
	for _, s := range Settings() {
		check(s.Key)
		if s.Key == "tokens.issuers" {
			for _, f := range s.Entry {
				check(s.Key + "." + f.Name)
			}
		}
	}
}
