package repository_test

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// TestImageHasWhatItIsBuiltFrom checks that .dockerignore admits every directory that cmd/node needs. The file is an
// allowlist, so a missing directory would break "docker build".
func TestImageHasWhatItIsBuiltFrom(t *testing.T) {
	t.Chdir(root)
	read := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	context := read(".dockerignore")
	out, err := exec.Command("go", "list", "-deps", "./cmd/node").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for path := range strings.FieldsSeq(string(out)) {
		inside, ours := strings.CutPrefix(path, "rescind/")
		if !ours {
			continue
		}
		folder, _, _ := strings.Cut(inside, "/")
		if !strings.Contains(context, "\n!"+folder+"\n") {
			t.Errorf("%s is built from %s, which .dockerignore does not name", "cmd/node", folder)
		}
	}
}

// TestImageHasTheReplacedModules checks that the Dockerfile copies the go.mod of each module that cmd/go.mod replaces,
// before it downloads the requirements.
func TestImageHasTheReplacedModules(t *testing.T) {
	t.Chdir(root)
	before, _, _ := strings.Cut(fixtures.ReadText(t, "deploy/Dockerfile"), "go -C cmd mod download")
	replaced := submatches(regexp.MustCompile(`=> \.\./(\S*)`), fixtures.ReadText(t, "cmd/go.mod"))
	if len(replaced) == 0 {
		t.Fatal("cmd/go.mod replaces no module")
	}
	for _, dir := range replaced {
		if file := path.Join(dir, "go.mod"); !strings.Contains(before, "COPY "+file+" ") {
			t.Errorf("deploy/Dockerfile does not copy %s before the download", file)
		}
	}
}

// TestComposeRunsTheRecommendedNATS keeps the Compose files at the version that the guide asks for.
func TestComposeRunsTheRecommendedNATS(t *testing.T) {
	t.Chdir(root)
	find := func(path, pattern string) [][]string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
		if found == nil {
			t.Fatalf("%s has nothing like %s", path, pattern)
		}
		return found
	}
	want := find("docs/server/jetstream.md", `use\s(\d+\.\d+\.\d+)\sor\slater`)[0][1]
	for _, path := range []string{"docker-compose.cluster.yml", "deploy/regions/docker-compose.yml", ".ci/images"} {
		for _, image := range find(path, `nats:([\d.]+)-alpine`) {
			if image[1] != want {
				t.Errorf("%s names %s, but docs/server/jetstream.md asks for %s", path, image[0], want)
			}
		}
	}
}
