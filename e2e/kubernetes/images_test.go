package kubernetes

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// imported holds the images that the cluster has.
var imported = struct {
	sync.Mutex
	names map[string]bool
}{names: map[string]bool{}}

// importImage loads programs into the cluster, once, and returns the name of their image.
func importImage(t *testing.T, name, config string, programs ...string) string {
	t.Helper()
	imported.Lock()
	defer imported.Unlock()

	image := "localhost/" + name + ":test"
	if !imported.names[image] {
		cmd := exec.Command("import-image", image, config)
		cmd.Args = append(cmd.Args, programs...)
		launch.Run(t, cmd)
		imported.names[image] = true
	}
	return image
}

// buildServer returns the command rescind of a source tree. name tells the trees apart.
func buildServer(t *testing.T, name, source string) string {
	t.Helper()
	return launch.BuildWith(t, filepath.Join(name, "rescind"), "./cmd/node", "-C", source, "-ldflags=-s -w")
}

// importServer loads the image localhost/NAME:test, with the variables that deploy/Dockerfile sets.
func importServer(t *testing.T, name, source string) {
	t.Helper()
	const config = `{"Env": ["RESCIND_DATA_DIR=/data", "RESCIND_HTTP_ADDR=0.0.0.0:8080"]}`
	importImage(t, name, config, buildServer(t, name, source))
}

// buildReplica builds examples/replicas with the modules of the workspace, as deploy/Dockerfile does.
func buildReplica(t *testing.T) string {
	t.Helper()
	files, err := filepath.Glob(root + "/examples/replicas/*.go")
	launch.Must(t, err)
	return launch.BuildFiles(t, "replica", files...)
}

// importServices loads the programs of a source tree's examples/services. name tells the trees apart.
func importServices(t *testing.T, name, source string) (image string) {
	t.Helper()
	var programs []string
	for _, service := range []string{"login", "orders", "chat"} {
		programs = append(programs, launch.BuildWith(t, filepath.Join(name, service), "./services/"+service,
			"-C", filepath.Join(source, "examples"), "-tags=rescind_nodisk", "-ldflags=-s -w"))
	}
	return importImage(t, name+"-services", "{}", programs...)
}

// manifestWith returns a file of deploy/kubernetes, with an image that holds the program.
func manifestWith(t *testing.T, file, program string) string {
	t.Helper()
	return manifestOf(t, file, importImage(t, filepath.Base(program), "{}", program))
}

// manifestOf returns a file of deploy/kubernetes, with that image.
func manifestOf(t *testing.T, file, image string) string {
	t.Helper()
	text := fixtures.ReadText(t, filepath.Join(root, "deploy/kubernetes", file))
	return regexp.MustCompile(`registry\.example\.com/\S+`).ReplaceAllString(text, image)
}
