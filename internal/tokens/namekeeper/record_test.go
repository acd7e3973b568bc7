package namekeeper_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/logout"
	"rescind/internal/tokens/filing"
	"rescind/internal/tokens/namekeeper"
	"rescind/token"
)

// keeperOf returns the keeper of one more program on the list.
func (h *history) keeperOf(role namekeeper.Role, log *slog.Logger, issuer token.TrustedIssuer) *namekeeper.Keeper {
	v, err := token.NewVerifier(h.Context(), token.VerifierConfig{
		Checker: h.node, Issuers: []token.TrustedIssuer{issuer}, Logger: log,
	})
	if err != nil {
		h.Fatal(err)
	}
	h.Cleanup(v.Close)
	v.NameKeeper().Require(namekeeper.Rules{Role: role})
	return v.NameKeeper()
}

func TestAServerWarnsOnceWhenItStopsFitting(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		var log bytes.Buffer
		keeper := h.keeperOf(namekeeper.Server, slog.New(slog.NewTextHandler(&log, nil)), entry("a"))
		keeper.NoteToken()
		ctx, cancel := context.WithCancel(h.Context())
		var watching sync.WaitGroup
		watching.Go(func() { keeper.Watch(ctx) })
		time.Sleep(time.Minute)

		byID := entry("a")
		byID.SubjectClaim = "id"
		h.declare(byID)
		h.store(logout.Suspend, rescind.ScopeSub, "a")
		time.Sleep(lifetime)
		cancel()
		watching.Wait()
		if count := strings.Count(log.String(), "would not start again"); count != 1 {
			h.Errorf("the server warned %d times:\n%s", count, &log)
		}
	})
}

func TestRecordsAloneDoNotProveAGuardsSettings(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		ofOther := rescind.Revocation{Scope: rescind.ScopeSID, Issuer: "a", ID: "phone"}
		if _, err := h.node.Revoke(h.Context(), ofOther, rescind.AckLocal); err != nil {
			h.Fatal(err)
		}
		h.keeperOf(namekeeper.Guard, quiet, entry("a")).Flush(h.Context())
		if filing.Read(h.node).IsActive("a") {
			h.Error("a guard that has seen no token has recorded its issuer")
		}
	})
}

func TestAFirstRefreshWindowAppliesFromTheStart(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		h.use(entry("a"))
		time.Sleep(time.Minute)
		withWindow := entry("a")
		withWindow.RefreshWindow = time.Minute
		keeper := h.keeperOf(namekeeper.Server, quiet, withWindow)
		if since, want := keeper.WindowSince("a"), rescind.MillisOf(time.Now()); since != want {
			h.Errorf("before it is recorded, the window applies since %d, want %d", since, want)
		}
	})
}

func TestAVerifierThatIsNotJudgedIgnoresTheListsWindow(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		withWindow := entry("a")
		withWindow.RefreshWindow = time.Minute
		h.use(entry("a"))
		time.Sleep(time.Minute)
		h.use(withWindow)

		v, err := token.NewVerifier(h.Context(), token.VerifierConfig{
			Checker: h.node, Issuers: []token.TrustedIssuer{withWindow}, Logger: quiet,
		})
		if err != nil {
			h.Fatal(err)
		}
		defer v.Close()
		judged, other := h.verifier.NameKeeper().WindowSince("a"), v.NameKeeper().WindowSince("a")
		if judged == 0 || other != 0 {
			h.Errorf("the window applies since %d at the server, and since %d at the verifier", judged, other)
		}
	})
}

func TestAListThatStillLoadsTakesLogoutsOnlyUnderRecordedNames(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		storeWhileLoading := func(name string) error {
			key := rescind.Key{Scope: rescind.ScopeSub, Issuer: name, ID: "ada"}
			service := logout.New(h.node, h.start(asLoading{h.node}, entry(name)), quiet)
			_, err := service.Revoke(h.Context(), logout.Target{Key: key},
				logout.Sender{}, logout.Wait{})
			return err
		}
		beforeRecording := storeWhileLoading("b") // The recorded issuers may be in the part that the node lacks.

		h.use(entry("a"))
		h.store(logout.Suspend, rescind.ScopeSub, "a")
		for _, err := range []error{beforeRecording, storeWhileLoading("b")} {
			if token.Status(err) != http.StatusServiceUnavailable {
				h.Errorf("under another name, the result is %v, want 503", err)
			}
		}
		if err := storeWhileLoading("a"); err != nil {
			h.Errorf("under the recorded name, the result is %v", err)
		}
		h.wantRefusal(`"b" is new`, entry("b"))
	})
}

// asLoading is a node that holds a part of its list.
type asLoading struct{ *cluster.Node }

func (asLoading) Check(rescind.Token) rescind.Verdict { return rescind.Unknown }

func TestADeclaredChangeIsSoonRecordedAgain(t *testing.T) {
	atStartAndReload(t, func(h *history) {
		h.use(entry("b"))
		h.store(logout.Suspend, rescind.ScopeSub, "b")
		keeper := h.keeperOf(namekeeper.Server, quiet, entry("b"))
		keeper.Declare(time.Now().Add(time.Hour))
		keeper.NoteToken()
		ctx, cancel := context.WithCancel(h.Context())
		var watching sync.WaitGroup
		defer watching.Wait()
		defer cancel()
		watching.Go(func() { keeper.Watch(ctx) })

		for round := range 5 { // Another program takes the list over at various moments.
			time.Sleep(127 * time.Second)
			h.verifier, h.until = nil, time.Now().Add(time.Second)
			h.use(entry(fmt.Sprint("other", round)))
			wasLost := !filing.Read(h.node).IsActive("b")
			time.Sleep(6 * time.Second)
			if isRecorded := filing.Read(h.node).IsActive("b"); !wasLost || !isRecorded {
				h.Fatalf("in round %d, the name was lost: %v, and is recorded again: %v", round, wasLost, isRecorded)
			}
		}
	})
}
