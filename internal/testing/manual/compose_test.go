package manual_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const composeFile = "docker-compose.cluster.yml"

// composeProfiles returns the profiles of each service in the Compose file.
func composeProfiles(t *testing.T) map[string][]string {
	t.Helper()
	var file struct {
		Services map[string]struct{ Profiles []string }
	}
	if err := yaml.Unmarshal([]byte(read(t, composeFile)), &file); err != nil {
		t.Fatal(err)
	}

	profiles := map[string][]string{}
	for name, service := range file.Services {
		profiles[name] = service.Profiles
	}
	return profiles
}

func TestComposeCommandsNameExistingServices(t *testing.T) {
	command := regexp.MustCompile(`(?:--profile (\S+) )?(?:up (?:--build )?-d|run --rm) ([a-z][a-z-]*(?: [a-z][a-z-]*)*)`)
	profiles := composeProfiles(t)
	for _, page := range []string{"README.md", "docs/library/compose.md", "docs/server/disks.md"} {
		commands := command.FindAllStringSubmatch(read(t, page), -1)
		if len(commands) == 0 {
			t.Errorf("%s has no command for Compose", page)
		}

		for _, m := range commands {
			profile := m[1]
			for service := range strings.FieldsSeq(m[2]) {
				has, exists := profiles[service]
				if !exists {
					t.Errorf("%s names the service %s, which does not exist", page, service)
				} else if profile != "" && !slices.Contains(has, profile) {
					t.Errorf("%s names the service %s, which is not in the profile %s", page, service, profile)
				}
			}
		}
	}
}
