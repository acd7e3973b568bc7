package stream

import (
	"errors"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"rescind/follow"
)

// deadFirst is a balancer that leads its first connections to a machine that never answers.
type deadFirst struct {
	net.Listener
	t    *testing.T
	once sync.Once
}

func (l *deadFirst) Accept() (net.Conn, error) {
	l.once.Do(func() {
		for range 4 {
			if conn, err := l.Listener.Accept(); err == nil {
				l.t.Cleanup(func() { conn.Close() })
			}
		}
	})
	return l.Listener.Accept()
}

func dialerOf(t *testing.T, addresses ...string) *Dialer {
	d, err := NewDialer(addresses, DeriveKeys(clusterKey, "c"))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDialsOfOneAddressOverlap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := listenInMemory(t)
		cfg := *newSite(t, nil).server.cfg
		cfg.Keys = DeriveKeys(clusterKey, "c")
		server, err := Serve(&deadFirst{Listener: l, t: t}, cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()

		c, err := dialerOf(t, l.Addr().String()).Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	})
}

func TestBusyParentIsLeftOutOfTheRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := newSite(t, nil).server.Addr().String()
		d := dialerOf(t, busy, newSite(t, nil).server.Addr().String())
		refusals := 0
		for range 8 {
			c, err := d.Dial(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if c.address == busy {
				refusals++
				if err := c.Send(&follow.Hello{}); err != nil { // No parent speaks version 0.
					t.Fatal(err)
				}
				await[*follow.Busy](t, c)
			}
			c.Close()
		}
		if refusals != 1 {
			t.Errorf("the busy parent was dialled %d times", refusals)
		}
	})
}

func TestAddressThatIsNoParentIsNamed(t *testing.T) {
	for _, start := range []func(*httptest.Server){(*httptest.Server).Start, (*httptest.Server).StartTLS} {
		server := httptest.NewUnstartedServer(nil)
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		start(server)
		t.Cleanup(server.Close)

		_, err := dialerOf(t, server.Listener.Addr().String()).Dial(t.Context())
		if err == nil || errors.Is(err, ErrForeign) || !strings.Contains(err.Error(), "follow.listen") {
			t.Errorf("%s gives the error %v", server.URL, err)
		}
	}
}

func TestCheckAddress(t *testing.T) {
	for _, good := range []string{"login:7947", "dns+login:65535", "[::1]:1", "login:https"} {
		if err := CheckAddress(good); err != nil {
			t.Error(err)
		}
	}
	for _, bad := range []string{"login", ":7947", "login:", "login:0", "login:-1", "login:79470"} {
		if err := CheckAddress(bad); err == nil || !strings.Contains(err.Error(), bad) {
			t.Errorf("%s gives the error %v", bad, err)
		}
	}
	key := DeriveKeys(clusterKey, "c").FollowerText()
	if err := CheckAddress("x:" + key); err == nil || strings.Contains(err.Error(), key) {
		t.Error("the error for a key is missing, or repeats the key")
	}
}
