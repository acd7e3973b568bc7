package cluster

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	natsserver "github.com/nats-io/nats-server/v2/test"
	"github.com/nats-io/nats.go"

	"rescind/internal/network/embedded"
	"rescind/internal/testing/fixtures"
)

// A field that forEngine leaves out would be ignored in silence.
func TestEveryFieldReachesTheEngine(t *testing.T) {
	expectCopied(t, Config.forEngine)
	expectCopied(t, func(n NATS) any { return *n.forEngine() })
}

// expectCopied sets one field of a From at a time, and expects that convert sets the field of the same name.
func expectCopied[From, To any](t *testing.T, convert func(From) To) {
	t.Helper()
	for field := range reflect.TypeFor[From]().Fields() {
		if field.Name == "Conn" {
			continue // The drivers get this field; see TestNATSOfTheProgram.
		}

		if field.Anonymous && field.Type.Size() == 0 {
			continue // This field only hides the secrets.
		}

		var from From
		reflect.ValueOf(&from).Elem().FieldByIndex(field.Index).Set(nonZero(field.Type))
		if reflect.ValueOf(convert(from)).FieldByName(field.Name).IsZero() {
			t.Errorf("the engine does not get the field %s of %T", field.Name, from)
		}
	}
}

func nonZero(t reflect.Type) reflect.Value {
	if t == reflect.TypeFor[time.Time]() {
		return reflect.ValueOf(time.Now())
	}
	switch t.Kind() {
	case reflect.Bool:
		return reflect.ValueOf(true)
	case reflect.Slice:
		return reflect.MakeSlice(t, 1, 1)
	case reflect.Pointer:
		return reflect.New(t.Elem())
	case reflect.Func:
		return reflect.MakeFunc(t, nil)
	case reflect.Interface:
		return reflect.ValueOf(embedded.At("127.0.0.1:0"))
	}
	return reflect.ValueOf(1).Convert(t)
}

// One node logs in with the program's connection, and another with the program's TLS settings.
func TestNATSOfTheProgram(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	trust := web.Client().Transport.(*http.Transport).TLSClientConfig
	s := natsserver.RunServer(&server.Options{
		Host: "127.0.0.1", Port: -1, NoLog: true, NoSigs: true, Authorization: "secret", AuthTimeout: 30,
		TLSConfig: web.TLS, TLSTimeout: 30,
	})
	defer s.Shutdown()
	conn, err := nats.Connect(s.ClientURL(), nats.Token("secret"), nats.Secure(trust), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var nodes []*Node
	for name, c := range map[string]*NATS{"a": {Conn: conn}, "b": {URL: "tls://secret@" + s.Addr().String(), TLS: trust}} {
		n, err := Start(Config{
			Name: name, DataDir: t.TempDir(), NATS: c, ServeStale: true, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		nodes = append(nodes, n)
	}
	if !fixtures.Poll(func() bool { return len(nodes[0].Status().Members) > 0 }) {
		t.Fatalf("they do not meet: %v, %v", nodes[0].Status().Reasons, nodes[1].Status().Reasons)
	}
}
