package auto

import (
	"testing"
	"testing/synctest"
	"time"

	"rescind/token"
)

func TestADataDirectoryKeepsADeveloperLoggedIn(t *testing.T) {
	onDisk := "RESCIND_DATA_DIR=" + t.TempDir() + "/.rescind"
	synctest.Test(t, func(t *testing.T) {
		r := start(t, alone, onDisk)
		access, refresh, link := issueFor("ada", "access"), issueFor("ada", "refresh"), issueFor("ada", "link")
		must(r.Rotate(t.Context(), refresh.Raw))
		must(0, r.UseOnce(t.Context(), link))
		r.stop(t)

		time.Sleep(time.Minute)
		r = start(t, alone, onDisk)
		r.expect(t, access.Raw, nil)
		expectError(t, r.UseOnce(t.Context(), link), "used before")
		_, err := r.Rotate(t.Context(), refresh.Raw)
		expectError(t, err, "already been exchanged")
		r.expect(t, access.Raw, token.ErrRevoked)
	})
}

func TestANewDataDirectoryRevivesNoToken(t *testing.T) {
	first, second := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := start(t, alone, "RESCIND_DATA_DIR="+first)
		ended, _ := r.logOut(t)
		r.stop(t)

		time.Sleep(time.Minute)
		start(t, alone, "RESCIND_DATA_DIR="+second).expect(t, ended, token.ErrPredated)
		start(t, alone, "RESCIND_DATA_DIR="+first).expect(t, ended, token.ErrRevoked)
	})
}
