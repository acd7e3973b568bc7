package repository_test

import (
	"go/build"
	"go/doc"
	"go/token"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// Every name that a program can reach must keep working for ever, so the components of a node and the exposed internal
// types gain no names. Keep a new name unexported, or declare it in an internal package that no exported declaration
// mentions. A new package for applications belongs in embeddersImport.

// allowedNames holds the exceptions, each with the reason why the name must be reachable. An entry covers one name,
// such as "gossip.Config.Name", and not the members of that name.
var allowedNames = map[string]string{
	"httpapi/admin.followingJSON.Promise": "'rescind status' says whether a follower refuses the next request.",

	"gossip/transport.Memberlist.Contact": "The engine joins the replicas that are registered in the database.",

	"gossip/transport.NATSConfig.Group": "The engine gives the replicas with a stored key subjects of their own.",

	"follow/stream.Keys.String":   "It hides the keys from fmt.",
	"follow/stream.Keys.GoString": "It hides the keys from fmt.",

	"follow/follower.Config.StrictChecks":  "Applications choose strict checks with it.",
	"internal/replica.Policy.StrictChecks": "Applications set it as follower.Policy.StrictChecks.",

	"follow/stream.Limits.LogoutsOnly":       "Applications set it in cluster.Followers and follower.Config.",
	"follow/stream.ServerConfig.LogoutsOnly": "The struct embeds Limits.",
	"cluster.Followers.LogoutsOnly":          "The struct embeds Limits.",
	"follow.Told.LogoutsOnly":                "A follower must know its parent's rule before it applies a write.",
	"follow.Echo.LogoutsOnly":                "The struct embeds Told.",
	"follow.Reading.LogoutsOnly":             "The struct embeds Told.",
}

// leaseNames holds the exceptions that the plain fields follow.Feed.Log and follow.ChildConfig.Leases need. Through
// those fields, the engine and the follower connect package follow to their leases.
const leaseNames = `
	follow.Child.ReturnLease follow.ChildConfig.Leases follow.Feed.Log

	internal/lease.Feed internal/lease.Feed.AfterAcks internal/lease.Feed.AfterLeases internal/lease.Feed.Append
	internal/lease.Feed.ForgetRows internal/lease.Feed.NoteLate internal/lease.Feed.NoteRead internal/lease.Feed.NoteRow
	internal/lease.Feed.OfferLeases internal/lease.Feed.SetSettings

	internal/lease.Read internal/lease.Read.Began internal/lease.Read.GivesLease internal/lease.Read.IsLate
	internal/lease.Read.Last internal/lease.Read.Logged internal/lease.Read.Replicas
	internal/lease.Row internal/lease.Row.ID internal/lease.Row.Number

	internal/lease.Receiver internal/lease.Receiver.EndLease internal/lease.Receiver.NoteLate
	internal/lease.Receiver.Promise internal/lease.Receiver.Prove internal/lease.Receiver.SetOffered
	internal/lease.Receiver.SetSettings
`

// renamed maps the released name of a package or type to its current name. Programs either cannot spell the released
// name, or that name remains as an alias.
var renamed = map[string]string{
	"internal/logout/nodeapi": "internal/nodeapi",
	"internal/logout.Repeats": "internal/logout.AnnouncedLogouts",
	"internal/logout.Singles": "internal/logout.TokenLimiter",

	"httpapi/ssf.Receiver": "httpapi/access.Receiver",

	"gossip/transport.Handler":   "internal/network/delivery.Handler",
	"gossip/transport.Node":      "internal/network/delivery.Node",
	"gossip/transport.Path":      "internal/network/delivery.Path",
	"gossip/transport.Peer":      "internal/network/delivery.Peer",
	"gossip/transport.PeerState": "internal/network/delivery.PeerState",
	"gossip/transport.Status":    "internal/network/delivery.Status",
	"gossip/transport.Guard":     "internal/network/seal.Guard",
	"gossip/transport.Ring":      "internal/network/seal.Ring",
	"gossip/transport.Sealer":    "internal/network/seal.Sealer",
}

const (
	// closedAt is the last release that added closed names freely.
	closedAt = "915036f3"

	// notForApplications is a paragraph in the comment of each closed package that programs can reach.
	notForApplications = "This package is not for applications, which use [rescind/guard]. " +
		"Its released API keeps working, but does not grow."
)

func TestBoundaryIsClosed(t *testing.T) {
	t.Chdir(root)
	released := releasedClosedNames(t)
	allowed := maps.Clone(allowedNames)
	for name := range strings.FieldsSeq(leaseNames) {
		allowed[name] = "See leaseNames."
	}
	for _, problem := range boundaryProblems(released, closedNames(t, "."), allowed, renamed) {
		t.Errorf("%s; see internal/testing/repository/boundary_test.go", problem)
	}
}

func TestBoundaryIsStatedInEachClosedPackage(t *testing.T) {
	t.Chdir(root)
	packages := map[string]bool{}
	for name := range closedNames(t, ".") {
		if dir, _, _ := strings.Cut(name, "."); isClosed("rescind/"+dir) && dir != "rescind" {
			packages[dir] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		positions := token.NewFileSet()
		p, err := doc.NewFromFiles(positions, parseDir(t, build.Default, positions, dir), "rescind/"+dir)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(strings.Fields(p.Doc), " "), notForApplications) {
			t.Errorf("the comment of package %s lacks this paragraph: %s", dir, notForApplications)
		}
	}
}

// boundaryProblems reports the current names that are neither released nor allowed, and the needless entries of allowed
// and renamed. The command in .ci/api reports the released names that are gone.
func boundaryProblems(released []string, current map[string]bool, allowed, renamed map[string]string) []string {
	var problems []string
	added, unusedRenames := maps.Clone(current), maps.Clone(renamed)
	for _, name := range released {
		for from, to := range renamed {
			rest, isRenamed := strings.CutPrefix(name+".", from+".")
			if newName := strings.TrimSuffix(to+"."+rest, "."); isRenamed && current[newName] {
				delete(unusedRenames, from)
				delete(added, newName)
			}
		}
		delete(added, name)
	}
	for name := range added {
		if strings.TrimSpace(allowed[name]) == "" {
			problems = append(problems, name+": this new name is not for applications, but programs can reach it; "+
				"hide it, or add it to allowedNames with a reason")
		}
	}
	for name := range allowed {
		if !added[name] {
			problems = append(problems, name+": this is no new name; remove it from allowedNames")
		}
	}
	for name := range unusedRenames {
		problems = append(problems, name+": no released name has been renamed this way; remove it from renamed")
	}
	slices.Sort(problems)
	return problems
}

// releasedClosedNames returns the closed names of the release closedAt. Without the Git history, it skips the test.
func releasedClosedNames(t *testing.T) []string {
	if exec.Command("git", "cat-file", "-e", closedAt).Run() != nil {
		t.Skipf("this test needs Git and the commit %s, which a shallow clone or an archive lacks", closedAt)
	}

	archive := filepath.Join(t.TempDir(), "source.zip")
	extract := exec.Command("git", "archive", "--output", archive, closedAt, "*.go", "*go.mod")
	if out, err := extract.CombinedOutput(); err != nil {
		t.Fatalf("extract %s: %v: %s", closedAt, err, out)
	}
	return slices.Collect(maps.Keys(closedNames(t, fixtures.Unzip(t, archive))))
}
