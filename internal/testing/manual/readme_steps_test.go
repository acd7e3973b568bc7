//go:build unix

package manual_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var runReadme = flag.Bool("readme", false, "type the README's commands, which need zsh, Docker and their fixed ports")

// readmeBlocks are the README's blocks of commands.
type readmeBlocks struct {
	demo, logout, tests      string
	up, load                 string
	ownWindow, windowOfAnAPI string

	dev, down string // These commands stand in sentences.
}

// blocksOfReadme fails for a block that the tests below would not type.
func blocksOfReadme(t *testing.T) (b readmeBlocks) {
	t.Helper()
	inOrder := []*string{&b.demo, &b.logout, &b.tests, &b.up, &b.load, &b.ownWindow, &b.windowOfAnAPI}
	blocks := blocksOf(read(t, "README.md"), "sh")
	if len(blocks) != len(inOrder) {
		t.Fatalf("the README has %d blocks of commands, and the tests type %d", len(blocks), len(inOrder))
	}
	for i, block := range blocks {
		*inOrder[i] = block
	}

	b.dev = commandInSentence(t, "go run ./cmd/node dev")
	b.down = commandInSentence(t, "docker compose down")
	return b
}

// commandInSentence returns a command as a block. It fails unless the README's text has that command.
func commandInSentence(t *testing.T, command string) string {
	t.Helper()
	if !strings.Contains(read(t, "README.md"), "`"+command+"`") {
		t.Fatalf("the README lacks the command %q", command)
	}
	return command + "\n"
}

// windowVerdict is a part of the bench's last sentence.
const windowVerdict = "(median of "

func TestReadmeStepsWithoutDocker(t *testing.T) {
	blocks := blocksOfReadme(t)
	statuses := blocksOf(read(t, "README.md"), "text")[0]

	inEachShell(t, func(t *testing.T, s shell) {
		for _, api := range []struct{ command, whenReady string }{
			{command: blocks.demo, whenReady: "are ready"},
			{command: blocks.dev, whenReady: "admin token"},
		} {
			replicas := s.paste(t, api.command)
			replicas.await(t, api.whenReady)
			s.expect(t, blocks.logout, statuses)
			s.expect(t, blocks.windowOfAnAPI, windowVerdict)
			replicas.pressCtrlC(t)
		}

		s.expect(t, blocks.ownWindow, windowVerdict)

		// The step "tests" runs this command. Here, -n makes it only print what it would run.
		const dryRun = `export GOFLAGS="$(go env GOFLAGS) -n"` + "\n"
		s.expect(t, dryRun+blocks.tests, "/guard.test")
	})
}

func TestReadmeStepsWithCompose(t *testing.T) {
	blocks := blocksOfReadme(t)
	atBalancer := strings.NewReplacer("8080", "8000", "8081", "8000", "8082", "8000")
	statuses := blocksOf(read(t, "README.md"), "text")[0]

	// Docker gives each container this proxy, which is a closed port of that container.
	settings := t.TempDir()
	const proxy = `{"proxies": {"default": {"httpProxy": "http://127.0.0.1:3128"}}}`
	if err := os.WriteFile(filepath.Join(settings, "config.json"), []byte(proxy), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DOCKER_CONFIG", settings)

	const loginAcrossUp = `TOKEN=$(curl -fsS 127.0.0.1:8000/login -d user=bob)
docker compose up --wait
docker compose up --wait --scale replica=4
curl -sS 127.0.0.1:8000/me --oauth2-bearer "$TOKEN" -o /dev/null -w 'status %{http_code}\n'
`

	inEachShell(t, func(t *testing.T, s shell) {
		defer expectNoContainers(t)
		defer s.expect(t, blocks.down, "Removed") // After a failure too, the next shell must start from nothing.

		s.expect(t, blocks.up, windowVerdict)
		s.expect(t, atBalancer.Replace(blocks.logout), statuses)
		s.expect(t, loginAcrossUp, "status 200")
		s.expect(t, blocks.load, "passed: ")
	})
}

func expectNoContainers(t *testing.T) {
	for _, list := range []string{"ps --all", "network ls --filter label=com.docker.compose.project"} {
		if left := output(t, "docker", append(strings.Fields(list), "--quiet")...); left != "" {
			t.Errorf("docker %s still lists:\n%s", list, left)
		}
	}
}

// inEachShell runs a test with bash and with zsh, in a fresh clone of the last commit, which only its owner may read.
// The test may leave no process.
func inEachShell(t *testing.T, test func(*testing.T, shell)) {
	if !*runReadme {
		t.Skip("run .ci/step readme")
	}
	clone := filepath.Join(t.TempDir(), "rescind")
	output(t, "sh", "-c", `umask 077 && git clone --quiet --shared "$0" "$1"`, root, clone)

	for _, s := range []shell{
		{program: "bash", noSettings: "--norc", dir: clone},
		{program: "zsh", noSettings: "--no-rcs", dir: clone},
	} {
		t.Run(s.program, func(t *testing.T) {
			test(t, s)
			if left := processesIn(t, clone); len(left) > 0 {
				t.Errorf("these processes are left: %q", left)
			}
		})
	}
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v", program, args, err)
	}
	return string(out)
}

// processesIn returns the command lines of the processes whose working directory is in dir.
func processesIn(t *testing.T, dir string) (commands []string) {
	t.Helper()
	processes, err := filepath.Glob("/proc/[0-9]*")
	if err != nil || len(processes) == 0 {
		t.Fatalf("/proc lists no process: %v", err)
	}
	for _, process := range processes {
		if cwd, _ := os.Readlink(process + "/cwd"); strings.HasPrefix(cwd, dir) {
			command, _ := os.ReadFile(process + "/cmdline")
			commands = append(commands, string(command))
		}
	}
	return commands
}
