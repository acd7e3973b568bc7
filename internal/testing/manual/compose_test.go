package manual_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

const composeFile = "docker-compose.cluster.yml"

type composeService struct {
	Image      string
	Build      any
	PullPolicy string `yaml:"pull_policy"`
	Profiles   []string
	Volumes    []string
	Secrets    []any
	Configs    []any
}

func composeServices(t *testing.T, path string) map[string]composeService {
	t.Helper()
	var file struct{ Services map[string]composeService }
	if err := yaml.Unmarshal([]byte(read(t, path)), &file); err != nil {
		t.Fatal(err)
	}
	return file.Services
}

func TestComposeCommandsNameExistingServices(t *testing.T) {
	command := regexp.MustCompile(`(?:--profile (\S+) )?(?:up (?:--build )?-d|run --rm) ([a-z][a-z-]*(?: [a-z][a-z-]*)*)`)
	services := composeServices(t, composeFile)
	for _, page := range []string{"README.md", "docs/library/compose.md", "docs/server/disks.md"} {
		commands := command.FindAllStringSubmatch(read(t, page), -1)
		if len(commands) == 0 {
			t.Errorf("%s has no command for Compose", page)
		}

		for _, m := range commands {
			profile := m[1]
			for service := range strings.FieldsSeq(m[2]) {
				s, exists := services[service]
				if !exists {
					t.Errorf("%s names the service %s, which does not exist", page, service)
				} else if profile != "" && !slices.Contains(s.Profiles, profile) {
					t.Errorf("%s names the service %s, which is not in the profile %s", page, service, profile)
				}
			}
		}
	}
}

// The engine may be unable to see the clone, as in a dev container, and a strict umask makes its files unreadable.
func TestTheReadmesServicesMountNothing(t *testing.T) {
	extended := composeServices(t, composeFile)
	for name, own := range composeServices(t, "compose.yaml") {
		for _, s := range []composeService{own, extended[name]} {
			if len(s.Volumes)+len(s.Secrets)+len(s.Configs) > 0 {
				t.Errorf("the service %s mounts something: %+v", name, s)
			}
		}
	}
}

// With the containerd image store, every build can yield a new image, for which Compose replaces all replicas.
func TestAPlainUpDoesNotRebuildTheReplicas(t *testing.T) {
	for _, path := range []string{"compose.yaml", composeFile} {
		if composeServices(t, path)["replica"].PullPolicy == "build" {
			t.Errorf("%s builds the service replica at each up", path)
		}
	}
}

func TestNoTwoServicesBuildOneImage(t *testing.T) {
	builders := map[string]string{}
	for name, s := range composeServices(t, composeFile) {
		if s.Build == nil || s.Image == "" {
			continue
		}
		if other, isTaken := builders[s.Image]; isTaken {
			t.Errorf("%s and %s both build %s, which fails if they do it at once", name, other, s.Image)
		}
		builders[s.Image] = name
	}
}

// Git for Windows checks out a symbolic link as a file that holds the link's target.
func TestComposeMountsNoLink(t *testing.T) {
	for name, s := range composeServices(t, composeFile) {
		for _, volume := range s.Volumes {
			source, _, _ := strings.Cut(volume, ":")
			if !strings.HasPrefix(source, "./") {
				continue
			}
			if info, err := os.Lstat(filepath.Join(root, source)); err != nil || info.Mode()&fs.ModeSymlink != 0 {
				t.Errorf("the service %s mounts %s, which is a link or is missing: %v", name, source, err)
			}
		}
	}
}
