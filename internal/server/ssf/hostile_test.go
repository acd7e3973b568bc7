package ssf

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/testing/fixtures"
)

// Whatever hostile receivers do to a push over real HTTP, the other receivers are notified meanwhile, and the
// transmitter reads no more than its limit.
func TestHostileReceivers(t *testing.T) {
	t.Parallel()
	var elsewhere atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	defer other.Close()
	release := make(chan struct{})
	var sent atomic.Int64
	hostile := map[string]http.HandlerFunc{
		"silent": func(http.ResponseWriter, *http.Request) { <-release },
		"dripping": func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			for {
				if _, err := w.Write([]byte(`{"err":"`)); err != nil || http.NewResponseController(w).Flush() != nil {
					return
				}
				select {
				case <-r.Context().Done():
					return
				case <-release:
					return
				case <-time.After(50 * time.Millisecond):
				}
			}
		},
		"flooding": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			for {
				n, err := w.Write([]byte(strings.Repeat("x", 64<<10)))
				if sent.Add(int64(n)); err != nil {
					return
				}
			}
		},
		"redirecting": func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
		},
		"hanging up": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	}
	told := make(chan struct{}, 20)
	good := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusAccepted)
		told <- struct{}{}
	}))
	defer good.Close()
	receivers := []Receiver{{Name: "good", Audience: "a", Push: good.URL}}
	for name, h := range hostile {
		server := httptest.NewServer(h)
		defer server.Close()
		receivers = append(receivers, Receiver{Name: strings.ReplaceAll(name, " ", "-"), Audience: "a", Push: server.URL})
	}
	defer close(release) // before the servers close
	tx, err := NewTransmitter(TransmitterConfig{
		Issuer: us, Signer: plain{}, Receivers: receivers, Log: newMemLog(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		ended(tx, fmt.Sprint(i), Origin{})
	}
	for range 20 {
		select {
		case <-told:
		case <-time.After(fixtures.Patience):
			t.Fatal("the good receiver is not told")
		}
	}
	fixtures.Eventually(t, "three hostile receivers have failed", func() bool {
		failed := 0
		for _, s := range tx.Stats()[1:] {
			if s.Failed > 0 && s.Queued == 20 {
				failed++
			}
			if s.Delivered > 0 || s.Queued > 20 {
				t.Fatalf("%+v", s)
			}
		}
		return failed >= 3 // The others may still be in their first attempt.
	})
	tx.Close()
	if elsewhere.Load() != 0 {
		t.Error("a redirect was followed")
	}
	if n := sent.Load(); n > 200<<20 {
		t.Errorf("%d bytes were taken", n)
	}
}

// silentReceiver is a transport that answers no request. It counts the requests.
type silentReceiver struct{ requests atomic.Int64 }

func (s *silentReceiver) RoundTrip(r *http.Request) (*http.Response, error) {
	s.requests.Add(1)
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestCloseDoesNotWaitForAReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := new(silentReceiver)
		tx, err := NewTransmitter(TransmitterConfig{
			Issuer: us, Signer: plain{}, Log: newMemLog(), Logger: slog.New(slog.DiscardHandler),
			Receivers: []Receiver{{Name: "silent", Audience: "a", Push: "https://receiver.example"}},
			Client:    &http.Client{Transport: silent},
		})
		if err != nil {
			t.Fatal(err)
		}
		ended(tx, "session", Origin{})
		fixtures.Eventually(t, "the push begins", func() bool { return silent.requests.Load() > 0 })
		began := time.Now()
		tx.Close()
		if waited := time.Since(began); waited != 0 {
			t.Errorf("Close waited %v of virtual time", waited)
		}
	})
}
