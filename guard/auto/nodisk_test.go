//go:build rescind_nodisk

package auto

import (
	"os"
	"path/filepath"
	"testing"

	"rescind/internal/server/ssf"
)

func TestNoDiskRefusesADataDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	expectError(t, openWith(t.Context(), app, alone, "RESCIND_DATA_DIR="+dir), dir, "rescind_nodisk")
	_, err := ssf.OpenLog(dir, quiet)
	expectError(t, err, dir, "rescind_nodisk")
	if _, err := os.Stat(dir); err == nil {
		t.Error("the refused data directory was created")
	}
}
