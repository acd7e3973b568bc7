package telemetry

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBarMakesWayForOtherLines(t *testing.T) {
	var out strings.Builder
	bar := NewBar(&out)
	log := bar.Around(&out)
	bar.Draw(Gauge(1, 3, "#", "."))
	fmt.Fprintln(log, "one")
	fmt.Fprintln(log, "two")
	bar.Draw("done")
	bar.End()
	bar.End()
	bar.Draw("too late")
	fmt.Fprintln(log, "three")
	if want := "\r#..\x1b[K" + "\r\x1b[Kone\ntwo\n" + "\rdone\x1b[K\n" + "three\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestNeitherAFileNorTheNullDeviceIsATerminal(t *testing.T) {
	for _, path := range []string{filepath.Join(t.TempDir(), "file"), os.DevNull} {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if IsTerminal(f) {
			t.Errorf("%s is taken for a terminal", path)
		}
		f.Close()
	}
}
