package stacks

// This file starts the applications of testdata, on loopback.

import (
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

var npm = flag.String("npm", "", `the absolute path of a directory in which "npm ci" has installed testdata's packages`)

// python is the interpreter to which Debian's packages belong.
const python = "/usr/bin/python3"

// application is a copy of testdata, in which the servers of one set-up run.
type application struct {
	t   *testing.T
	dir string
	env []string
}

// starter starts the servers of a set-up, and returns their URLs.
type starter func(t *testing.T) (urls []string)

// newApplication passes on nothing of the environment but PATH, so no variable can switch a library's telemetry on.
func newApplication(t *testing.T, env ...string) application {
	a := application{t: t, dir: t.TempDir(), env: append(env, "PATH="+os.Getenv("PATH"))}
	launch.Must(t, os.CopyFS(a.dir, os.DirFS("testdata")))
	launch.Must(t, os.Symlink(filepath.Join(*npm, "node_modules"), filepath.Join(a.dir, "node_modules")))
	return a
}

func (a application) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = a.dir
	cmd.Env = a.env
	return cmd
}

// serve starts a server, and waits until it listens at addr.
func (a application) serve(addr, program string, args ...string) *launch.Process {
	server := launch.Start(a.t, addr, a.command(program, args...))
	server.Await("it listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return server
}

// script runs an application that is one file and one process.
func script(interpreter, file, setup string) starter {
	return func(t *testing.T) []string {
		addr := launch.FreeAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		newApplication(t, "SETUP="+setup, "PORT="+port).serve(addr, interpreter, file)
		return []string{"http://" + addr}
	}
}

// django runs servers of Gunicorn that share one database. Each has four workers.
func django(sessionEngine string, servers int) starter {
	return func(t *testing.T) (urls []string) {
		a := newApplication(t, "SETUP="+sessionEngine, "DJANGO_SETTINGS_MODULE=djangoapp.settings")
		launch.Run(t, a.command(python, "-m", "djangoapp.install"))

		for range servers {
			addr := launch.FreeAddr(t)
			server := a.serve(addr, python, "-m", "gunicorn", "--bind", addr, "--workers", "4", "--preload",
				"djangoapp.wsgi")
			t.Cleanup(server.Stop) // SIGKILL would leave the workers running.
			urls = append(urls, "http://"+addr)
		}
		return urls
	}
}

// laravel runs PHP's own web server with four workers.
func laravel(t *testing.T) []string {
	a := newApplication(t, "PHP_CLI_SERVER_WORKERS=4")
	launch.Run(t, a.command("php", "laravel.php"))

	// PHP passes no signal on to its workers, but timeout sends it to a process group of its own.
	addr := launch.FreeAddr(t)
	server := a.serve(addr, "timeout", "1h", "php", "-q", "-S", addr, "laravel.php")
	t.Cleanup(func() {
		server.End(syscall.SIGTERM)
		server.Wait()
	})
	return []string{"http://" + addr}
}

// rails runs one process of Puma.
func rails(setup string) starter {
	return func(t *testing.T) []string {
		addr := launch.FreeAddr(t)
		a := newApplication(t, "SETUP="+setup, "RAILS_ENV=production")
		a.serve(addr, "puma", "--bind", "tcp://"+addr, "--dir", "devise")
		return []string{"http://" + addr}
	}
}
