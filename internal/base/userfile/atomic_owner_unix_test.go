//go:build unix

package userfile

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestUpdateKeepsWhoMayRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if _, err := UpdateAtomic(path, 0o640, strings.NewReader("old")); err != nil {
		t.Fatal(err)
	}
	uid, gid := 12, 34
	if os.Chown(path, uid, gid) != nil {
		t.Skip("only root can give a file away")
	}
	if _, err := UpdateAtomic(path, 0o600, strings.NewReader("newer")); err != nil {
		t.Fatal(err)
	}
	var got syscall.Stat_t
	err := syscall.Stat(path, &got)
	if err != nil || got.Size != 5 || got.Mode&0o777 != 0o640 || int(got.Uid) != uid || int(got.Gid) != gid {
		t.Errorf("%d bytes, mode %o, owner %d:%d, %v", got.Size, got.Mode, got.Uid, got.Gid, err)
	}
}
