package nats_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"rescind/cluster"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

// A site starts servers that end with the test, and returns how a node reaches them.
type site func(t *testing.T) cluster.NATS

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// serve starts a server from the text of a configuration file. DIR stands for a new directory.
func serve(t *testing.T, config string, change ...func(*server.Options)) *server.Server {
	t.Helper()
	o := &server.Options{}
	config = "listen: \"127.0.0.1:-1\"\n" + strings.ReplaceAll(config, "DIR", fmt.Sprintf("%q", t.TempDir()))
	if err := o.ProcessConfigString(config); err != nil {
		t.Fatal(err)
	}
	o.NoSigs, o.NoLog = true, true
	for _, f := range change {
		f(o)
	}
	s := must(server.NewServer(o))
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("the server is not ready")
	}
	return s
}

const withJetStream = "jetstream { store_dir: DIR }\n"

// configured is one server with this configuration.
func configured(config string) site {
	return func(t *testing.T) cluster.NATS { return cluster.NATS{URL: serve(t, config).ClientURL()} }
}

// serverLimits is one server with these limits on JetStream.
func serverLimits(limits string) site {
	return configured("jetstream { store_dir: DIR, limits { " + limits + " } }")
}

// account is one server whose clients are in an account with these settings.
func account(settings string) site {
	return configured(withJetStream + "no_auth_user: node\naccounts { A { users: [{user: node}], " + settings + " } }")
}

// denying is one server that denies its clients these subjects.
func denying(permissions string) site {
	return configured(withJetStream + "no_auth_user: node\n" +
		"accounts { A { jetstream: enabled, users: [{user: node, permissions: {" + permissions + "}}] } }")
}

// leaf is a leaf node with this configuration, whose hub has JetStream in the domain "hub".
func leaf(config string) site {
	return func(t *testing.T) cluster.NATS {
		hub := serve(t, `server_name: hub, jetstream { store_dir: DIR, domain: hub }, leafnodes { listen: "127.0.0.1:-1" }`)
		port := must(hub.Varz(nil)).LeafNode.Port
		s := serve(t, fmt.Sprintf("server_name: leaf\n%s\nleafnodes { remotes: [{url: \"nats://127.0.0.1:%d\"}] }",
			config, port))
		js := must(jetstream.NewWithDomain(connect(t, s.ClientURL()), "hub"))
		fixtures.Eventually(t, "the hub's JetStream", func() bool {
			_, err := js.AccountInfo(t.Context())
			return err == nil
		})
		return cluster.NATS{URL: s.ClientURL()}
	}
}

func trio(t *testing.T) cluster.NATS { return cluster.NATS{URL: natstest.NewTrio(t).URLs(0)} }

func connect(t *testing.T, url string) *nats.Conn {
	conn := must(nats.Connect(url, nats.Timeout(fixtures.Patience)))
	t.Cleanup(conn.Close)
	return conn
}

// hosted is a number of servers in operator mode, whose account has tiered limits as at a provider.
func hosted(servers int, tiers jwt.JetStreamTieredLimits) site {
	return func(t *testing.T) cluster.NATS {
		operator, system := must(nkeys.CreateOperator()), must(nkeys.CreateAccount())
		tenant, user := must(nkeys.CreateAccount()), must(nkeys.CreateUser())
		claims := jwt.NewAccountClaims(must(tenant.PublicKey()))
		claims.Limits.JetStreamTieredLimits = tiers
		systemClaims := jwt.NewAccountClaims(must(system.PublicKey()))
		resolver := &server.MemAccResolver{}
		creds := filepath.Join(t.TempDir(), "user.creds")
		token := must(jwt.NewUserClaims(must(user.PublicKey())).Encode(tenant))
		if err := errors.Join(
			resolver.Store(claims.Subject, must(claims.Encode(operator))),
			resolver.Store(systemClaims.Subject, must(systemClaims.Encode(operator))),
			os.WriteFile(creds, must(jwt.FormatUserConfig(token, must(user.Seed()))), 0o600),
		); err != nil {
			t.Fatal(err)
		}
		seed := natstest.NewLink(t, "") // leads to the first server, whose port is not known yet
		var urls []string
		for i := range servers {
			config := fmt.Sprintf("server_name: s%d\n%s", i, withJetStream)
			if servers > 1 {
				config += fmt.Sprintf(`cluster { name: hosted, listen: "127.0.0.1:-1", routes: ["nats://%s"] }`, seed.Addr())
			}
			s := serve(t, config, func(o *server.Options) {
				o.TrustedKeys = []string{must(operator.PublicKey())}
				o.AccountResolver, o.SystemAccount = resolver, systemClaims.Subject
			})
			if i == 0 && servers > 1 {
				seed.Lead(s.ClusterAddr().String())
			}
			urls = append(urls, s.ClientURL())
		}
		return cluster.NATS{URL: strings.Join(urls, ","), CredsFile: creds}
	}
}

var apiLevel = regexp.MustCompile(`"level":\d`)

// old is a current server behind a proxy that reports JetStream's API level as 0, as versions before 2.11 do.
func old(t *testing.T) cluster.NATS {
	s := serve(t, withJetStream)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	var running sync.WaitGroup
	t.Cleanup(func() { listener.Close(); running.Wait() })
	running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out := must(net.Dial("tcp", s.Addr().String()))
			running.Go(func() { defer out.Close(); io.Copy(out, in) })
			running.Go(func() {
				defer in.Close()
				for b := make([]byte, 1<<16); ; {
					n, err := out.Read(b)
					if err != nil {
						return
					}
					in.Write(apiLevel.ReplaceAll(b[:n], []byte(`"level":0`)))
				}
			})
		}
	})
	return cluster.NATS{URL: "nats://" + listener.Addr().String()}
}
