package rescind_test

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// What programs may reach that verify tokens, issue them, or run a node.
var (
	ofTokens = []string{
		"rescind", "rescind/internal/problem", "rescind/token", "rescind/token/internal/fetch",
		"rescind/token/internal/names", "rescind/token/internal/strict", "rescind/token/jwe", "rescind/token/jwks",
		"rescind/token/statuslist", "rescind/token/internal/claimvalue", "rescind/token/internal/hmacsecret",
		// The deprecated token.Issuer needs these.
		"rescind/token/internal/issuing", "rescind/token/signing",
	}
	ofIssuers = slices.Concat(ofTokens,
		[]string{"rescind/token/issuer", "rescind/token/tokenmetrics", "rescind/internal/logout"})
	ofNodes = []string{
		"rescind", "rescind/filter", "rescind/follow", "rescind/follow/stream", "rescind/gossip",
		"rescind/gossip/transport", "rescind/internal/acks", "rescind/internal/backup", "rescind/internal/clock",
		"rescind/internal/natslink", "rescind/internal/onetime", "rescind/internal/sharedlog",
		"rescind/internal/store", "rescind/internal/watch", "rescind/internal/replica", "rescind/cluster",
	}
)

// ofInterfaces are what the HTTP API is made of: a package for each interface, and
// what they have in common.
var ofInterfaces = []string{
	"rescind/httpapi/wire",
	"rescind/httpapi/sse",
	"rescind/httpapi/metrics",
	"rescind/httpapi/revoke",
	"rescind/httpapi/oauth",
	"rescind/httpapi/admin",
	"rescind/httpapi/statuslist",
	"rescind/internal/logout",
	"rescind/httpapi/access",
	"rescind/httpapi/sessions",
	"rescind/httpapi/forwardauth",
	"rescind/httpapi/ssf",
	"rescind/httpapi/provider",
	"rescind/httpapi/diagnosis",
	"rescind/httpapi/dashboard",
	"rescind/httpapi/feed",
}

// ofRevoking are what revokes for whoever asks by HTTP.
var ofRevoking = []string{
	"rescind/internal/logout", "rescind/httpapi/access", "rescind/httpapi/wire", "rescind/httpapi/revoke",
}

// ofMeasuring are what the bench measures and reports with. They know nothing of Rescind.
var ofMeasuring = []string{
	"rescind/bench/internal/ids", "rescind/bench/internal/pace", "rescind/bench/internal/progress",
	"rescind/bench/internal/report", "rescind/bench/internal/stats", "rescind/internal/process",
}

// mayImport says which of the module's packages each may reach, directly or
// through others. What is not named here may reach none.
var mayImport = map[string][]string{
	"rescind/filter":        {"rescind"},
	"rescind/gossip":        {"rescind"},
	"rescind/follow":        {"rescind", "rescind/gossip"},
	"rescind/follow/stream": {"rescind", "rescind/gossip", "rescind/follow"},
	"rescind/follow/follower": {"rescind", "rescind/filter", "rescind/gossip", "rescind/follow",
		"rescind/follow/stream", "rescind/internal/backup", "rescind/internal/clock", "rescind/internal/watch",
		"rescind/internal/replica"},
	"rescind/gossip/transport":  {},
	"rescind/gossip/model":      {},
	"rescind/gossip/gossiptest": {"rescind", "rescind/gossip", "rescind/filter", "rescind/internal/store"},
	"rescind/internal/store":    {"rescind"},
	"rescind/token":             ofTokens,
	"rescind/token/internal/issuing": {"rescind", "rescind/internal/problem",
		"rescind/token/internal/fetch", "rescind/token/internal/names", "rescind/token/internal/strict",
		"rescind/token/jwks", "rescind/token/signing", "rescind/token/internal/hmacsecret"},
	"rescind/token/internal/fetch":  {},
	"rescind/token/internal/strict": {"rescind"},

	"rescind/token/internal/claimvalue": {"rescind", "rescind/token/internal/strict"},
	"rescind/token/internal/hmacsecret": {},
	"rescind/token/jwks": {"rescind", "rescind/internal/problem", "rescind/token/internal/fetch",
		"rescind/token/internal/strict", "rescind/token/internal/hmacsecret"},
	"rescind/token/statuslist": {},
	"rescind/token/jwe": {"rescind", "rescind/internal/problem", "rescind/token/internal/fetch",
		"rescind/token/internal/names", "rescind/token/internal/strict", "rescind/token/jwks",
		"rescind/token/internal/hmacsecret"},
	"rescind/token/tokengrpc": ofTokens,
	"rescind/cluster": {
		"rescind", "rescind/filter", "rescind/follow", "rescind/follow/stream", "rescind/gossip",
		"rescind/gossip/transport", "rescind/internal/acks", "rescind/internal/backup", "rescind/internal/clock",
		"rescind/internal/natslink", "rescind/internal/onetime", "rescind/internal/sharedlog",
		"rescind/internal/store", "rescind/internal/watch", "rescind/internal/replica",
	},
	"rescind/cluster/faults":              {},
	"rescind/follow/follower/integration": {},
	"rescind/httpapi/access":              ofTokens,
	"rescind/httpapi/wire":                {"rescind", "rescind/internal/problem"},
	"rescind/httpapi/sse":                 {},
	"rescind/httpapi/revoke": slices.Concat(ofTokens,
		[]string{"rescind/internal/logout", "rescind/httpapi/access", "rescind/httpapi/wire"}),
	"rescind/httpapi/oauth": slices.Concat(ofIssuers, ofRevoking),
	"rescind/httpapi/admin": slices.Concat(ofNodes, ofIssuers, ofRevoking, []string{
		"rescind/httpapi/dashboard", "rescind/httpapi/diagnosis", "rescind/httpapi/forwardauth", "rescind/httpapi/sse",
	}),
	"rescind/httpapi/statuslist":  slices.Concat(ofNodes, ofTokens, []string{"rescind/httpapi/wire"}),
	"rescind/httpapi/metrics":     slices.Concat(ofNodes, ofIssuers, ofInterfaces),
	"rescind/httpapi/feed":        slices.Concat(ofTokens, []string{"rescind/follow", "rescind/gossip"}),
	"rescind/httpapi/forwardauth": ofTokens,
	"rescind/httpapi/diagnosis":   ofNodes,
	"rescind/httpapi/provider": slices.Concat(ofIssuers, ofRevoking,
		[]string{"rescind/internal/store", "rescind/httpapi/oauth", "rescind/httpapi/ssf"}),
	"rescind/httpapi/dashboard": slices.Concat(ofNodes, ofIssuers,
		[]string{"rescind/httpapi/diagnosis", "rescind/httpapi/sse"}),
	"rescind/internal/clock":    {},
	"rescind/internal/tuning":   {},
	"rescind/internal/watch":    {"rescind", "rescind/gossip"},
	"rescind/internal/replica":  {"rescind", "rescind/filter", "rescind/gossip", "rescind/internal/watch"},
	"rescind/internal/acks":     {"rescind", "rescind/gossip"},
	"rescind/internal/netns":    {},
	"rescind/internal/golden":   {},
	"rescind/internal/parallel": {},
	"rescind/httpapi":           slices.Concat(ofNodes, ofIssuers, ofInterfaces),
	"rescind/httpapi/extauthz":  slices.Concat(ofTokens, []string{"rescind/httpapi/forwardauth"}),
	"rescind/httpapi/ssf": slices.Concat(ofTokens,
		[]string{"rescind/internal/store", "rescind/httpapi/access", "rescind/httpapi/wire"}),
	"rescind/cmd/node/config":            {"*"},
	"rescind/cmd/node/tracing":           {},
	"rescind/cmd/node/suggest":           ofTokens,
	"rescind/internal/preset/presettest": {},
	"rescind/cmd/node":                   {"*"},
	"rescind/bench":                      {"*"},
	"rescind/bench/internal/sets":        slices.Concat(ofMeasuring, []string{"rescind", "rescind/filter"}),
	"rescind/bench/internal/verify":      {"*"},
	"rescind/bench/internal/compare":     {"*"},
	"rescind/bench/internal/consume":     {"*"},
	"rescind/bench/internal/start":       {"*"},
	"rescind/bench/internal/durable":     {"*"},
	"rescind/bench/internal/growth":      {"*"},
	"rescind/bench/internal/load":        {"*"},
	"rescind/bench/internal/fixture":     {"*"},
	"rescind/bench/internal/followers":   {"*"},
	"rescind/bench/internal/faults":      {"*"},
	"rescind/bench/internal/propagation": {"*"},
	"rescind/bench/internal/regions":     {"*"},
	"rescind/bench/internal/simulate":    {"*"},
	"rescind/bench/internal/window":      {"*"},
	"rescind/bench/internal/remote":      slices.Concat(ofIssuers, []string{"rescind/internal/process"}),
	"rescind/bench/internal/apitoken":    slices.Concat(ofTokens, ofMeasuring),
	"rescind/bench/internal/ids":         {},
	"rescind/bench/internal/pace":        {},
	"rescind/bench/internal/stats":       ofMeasuring,
	"rescind/internal/link":              {},
	"rescind/bench/internal/progress":    {"rescind/bench/internal/pace"},
	"rescind/bench/internal/report":      {"rescind/bench/internal/pace", "rescind/bench/internal/progress"},
	"rescind/bench/internal/lag":         {},
	"rescind/bench/internal/oracle":      {},
	"rescind/internal/process":           {},
	"rescind/deploy/helm":                {},
	"rescind/deploy/observe":             {},
	"rescind/deploy/recipes":             {},

	"rescind/token/internal/names": {"rescind"},
	"rescind/token/internal/tokentest": {"rescind", "rescind/internal/problem", "rescind/token/internal/fetch",
		"rescind/token/internal/strict", "rescind/token/jwks",
		"rescind/token/internal/hmacsecret"},
	"rescind/token/signing": {"rescind", "rescind/internal/problem", "rescind/token/internal/fetch",
		"rescind/token/internal/names", "rescind/token/internal/strict", "rescind/token/jwks",
		"rescind/token/internal/hmacsecret"},
	"rescind/token/issuer": ofIssuers,
	"rescind/httpapi/sessions": slices.Concat(ofIssuers, ofRevoking,
		[]string{"rescind/httpapi/forwardauth", "rescind/httpapi/oauth", "rescind/httpapi/sse"}),

	"rescind/gossip/transport/embedded": {},
	"rescind/gossip/carrier":            {"rescind/gossip/transport", "rescind/gossip/transport/embedded"},
	"rescind/follow/followermetrics": {"rescind", "rescind/filter", "rescind/gossip", "rescind/follow",
		"rescind/follow/stream", "rescind/internal/backup",
		"rescind/follow/follower", "rescind/internal/clock", "rescind/internal/watch", "rescind/internal/replica"},
	"rescind/token/tokenmetrics": ofIssuers,
	"rescind/rescindtest": slices.Concat(ofIssuers,
		[]string{"rescind/filter", "rescind/gossip", "rescind/internal/replica", "rescind/internal/watch"}),
	"rescind/docs":                     {},
	"rescind/internal/backup":          {"rescind"},
	"rescind/internal/logout":          {"rescind", "rescind/internal/problem"},
	"rescind/internal/natslink":        {},
	"rescind/internal/natstest":        {"rescind/internal/link"},
	"rescind/internal/prooftest":       {},
	"rescind/internal/problem":         {"rescind"},
	"rescind/internal/blacklist":       {"rescind", "rescind/internal/problem"},
	"rescind/internal/onetime":         {"rescind", "rescind/internal/natslink"},
	"rescind/internal/sharedlog":       {"rescind", "rescind/internal/natslink", "rescind/internal/store"},
	"rescind/internal/store/storetest": {"rescind", "rescind/internal/store"},
}

// leaves are small packages of the module that reach no other but the root, and that each may reach.
var leaves = []string{
	"rescind/internal/readable", "rescind/internal/ranges", "rescind/internal/layout", "rescind/internal/retry",
	"rescind/internal/legacy", "rescind/internal/decision", "rescind/internal/userfile",
	"rescind/internal/series", "rescind/internal/timing", "rescind/internal/admission", "rescind/internal/natslogin",
	"rescind/internal/segments", "rescind/internal/identity", "rescind/internal/keys", "rescind/internal/loopback",
	"rescind/internal/seldom", "rescind/internal/atomicfile", "rescind/internal/stages",
	"rescind/internal/logout/records", "rescind/internal/preset",
}

// withoutGRPC are the packages that people embed who serve HTTP only.
var withoutGRPC = []string{"rescind", "rescind/token", "rescind/cluster", "rescind/httpapi"}

// TestImportsPointOneWay keeps the architecture: filter, gossip, token and
// store know nothing of each other, and the vocabulary only the standard
// library.
func TestImportsPointOneWay(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{join .Deps \",\"}}", "./...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		path, deps, _ := strings.Cut(strings.TrimSpace(line), " ")
		allowed := mayImport[path]
		for dep := range strings.SplitSeq(deps, ",") {
			ours := dep == "rescind" || strings.HasPrefix(dep, "rescind/")
			if ours && !(dep == "rescind" && slices.Contains(leaves, path)) && !slices.Contains(leaves, dep) &&
				!slices.Contains(allowed, dep) && !slices.Contains(allowed, "*") {
				t.Errorf("%s reaches %s", path, dep)
			}
			if strings.HasPrefix(dep, "google.golang.org/grpc") && slices.Contains(withoutGRPC, path) {
				t.Errorf("%s reaches %s", path, dep)
			}
			if strings.Contains(dep, "nats-io/nats-server") && slices.Contains(withoutGRPC, path) {
				t.Errorf("%s links the NATS server", path)
			}
			if path == "rescind" && strings.Contains(strings.Split(dep, "/")[0], ".") {
				t.Errorf("the vocabulary imports %s", dep)
			}
		}
		if _, known := mayImport[path]; !known && !slices.Contains(leaves, path) && path != "rescind" {
			t.Errorf("%s is not in the table of this test: where does it belong?", path)
		}
	}
}

// TestFollowersAreLight: whoever embeds a node that only checks doesn't get what keeps
// revocations, nor most of the modules that this one needs.
func TestFollowersAreLight(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}",
		"./follow/follower", "./token").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	modules := strings.Fields(string(out))
	slices.Sort(modules)
	modules = slices.Compact(modules)
	if i := slices.Index(modules, "rescind"); i < 0 || len(modules)-1 > 12 {
		t.Errorf("an API that follows needs %d modules: %v", len(modules)-1, modules)
	}
	for _, heavy := range []string{"pebble", "memberlist", "nats"} {
		if i := slices.IndexFunc(modules, func(m string) bool { return strings.Contains(m, heavy) }); i >= 0 {
			t.Errorf("an API that follows needs %s", modules[i])
		}
	}
}

// TestFoldersFitOnAScreen: a folder with more files than this is two packages.
func TestFoldersFitOnAScreen(t *testing.T) {
	const most = 45
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{len .GoFiles}}", "./...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		path, count, _ := strings.Cut(strings.TrimSpace(line), " ")
		if n, err := strconv.Atoi(count); err != nil || n > most {
			t.Errorf("%s has %s files; at most %d are allowed (%v)", path, count, most, err)
		}
	}
}
