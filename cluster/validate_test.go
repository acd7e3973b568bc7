package cluster

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// Every negative number in a Config is refused. None means "never" or "no limit".
func TestNoNumberIsNegative(t *testing.T) {
	t.Parallel()
	good := func() Config {
		return Config{
			DataDir: t.TempDir(), Name: "a", Gossip: &Gossip{}, NATS: &NATS{URL: "nats://127.0.0.1:1"},
			OneTime: &OneTime{}, SharedLog: &SharedLog{},
		}
	}
	if _, err := good().resolved(); err != nil {
		t.Fatal(err)
	}
	tried := 0
	var try func(path string, at func(*Config) reflect.Value)
	try = func(path string, at func(*Config) reflect.Value) {
		c := good()
		switch v := at(&c); v.Kind() {
		case reflect.Pointer:
			if !v.IsNil() && v.Type().Elem().PkgPath() == reflect.TypeFor[Config]().PkgPath() {
				for i := range v.Elem().NumField() {
					if f := v.Elem().Type().Field(i); f.IsExported() {
						try(path+"."+f.Name, func(c *Config) reflect.Value { return at(c).Elem().Field(i) })
					}
				}
			}
		case reflect.Int, reflect.Int64:
			tried++
			for _, n := range []int64{-1, -1 << 62} {
				v.SetInt(n)
				_, err := c.resolved()
				name := path[strings.LastIndex(path, ".")+1:]
				if err == nil || !strings.Contains(err.Error(), name) {
					t.Errorf("%s of %d: %v", path, n, err)
				}
			}
		}
	}
	for i := range reflect.TypeFor[Config]().NumField() {
		f := reflect.TypeFor[Config]().Field(i)
		if f.IsExported() && f.Type != reflect.TypeFor[rescind.Ack]() { // which has values of its own
			try("Config."+f.Name, func(c *Config) reflect.Value { return reflect.ValueOf(c).Elem().Field(i) })
		}
	}
	if tried < 10 {
		t.Errorf("only %d numbers", tried)
	}
	if err := (Policy{ForgetAfter: -1}).Validate(); err == nil {
		t.Error("a policy that forgets nobody, or everybody, is accepted")
	}
}

// The constructor of an Issuer or a Verifier fails if its tokens could outlive this node's records.
func TestTokensMustNotOutliveTheirRevocation(t *testing.T) {
	t.Parallel()
	n, err := testOpen(t.Context(), Config{Name: "a", DataDir: t.TempDir(), MaxLifetime: 24 * time.Hour, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	for lifetime, fine := range map[time.Duration]bool{
		0: true, time.Hour: true, 24 * time.Hour: true, 24*time.Hour + 1: false, 90 * 24 * time.Hour: false,
	} {
		sessions, err := issuer.New(issuer.Config{Issuer: iss, Keys: keys, Checker: n, Revoker: n, SessionLifetime: lifetime})
		if (err == nil) != fine {
			t.Errorf("an issuer with sessions of %v: %v", lifetime, err)
		}
		if sessions != nil {
			pair, err := sessions.Login(t.Context(), "alice", issuer.LoginOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := sessions.Refresh(t.Context(), pair.RefreshToken); err != nil {
				t.Errorf("sessions of %v can't be refreshed: %v", lifetime, err)
			}
		}
		v, err := token.NewVerifier(t.Context(), token.VerifierConfig{Checker: n, MaxLifetime: lifetime})
		if (err == nil) != fine {
			t.Errorf("a verifier that accepts %v: %v", lifetime, err)
		}
		if v != nil {
			v.Close()
		}
	}
}
