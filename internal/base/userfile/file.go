package userfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
)

// MaxBytes is the default size limit of a file with settings, keys or certificates.
const MaxBytes = 1 << 20

var errDirectory = errors.New("the path is a directory, not a file")

// Read returns the bytes of the file at path, unchanged. It refuses a directory, a pipe that nobody writes to, and
// more than limit bytes, also from a device that never ends. Its errors are a *fs.PathError with the absolute path,
// or with [Hidden] if the path may be a secret.
func Read(path string, limit int) ([]byte, error) {
	path = Locate(path, "")
	content, err := read(path, limit)
	if err != nil {
		return nil, pathError(path, err)
	}
	return content, nil
}

func read(path string, limit int) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, errDirectory
	case info.Mode()&fs.ModeNamedPipe != 0:
		waits := defaultPipeWaits
		if strings.HasPrefix(path, "/dev/fd/") || path == "/dev/stdin" {
			waits.writer = 0 // An inherited pipe gets no later writer.
		}
		return readPipe(path, limit, waits)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, limit)
}

// ReadAll is io.ReadAll that refuses more than limit bytes.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	switch {
	case err != nil:
		return nil, err
	case len(content) <= limit:
		return content, nil
	case limit%(1<<20) == 0:
		return nil, fmt.Errorf("the file is larger than %d MiB", limit>>20)
	}
	return nil, fmt.Errorf("the file is larger than %d KiB", limit>>10)
}

// ReadText is Read followed by Text.
func ReadText(path string, limit int) ([]byte, error) {
	content, err := Read(path, limit)
	if err != nil {
		return nil, err
	}
	if content, err = Text(content); err != nil {
		return nil, pathError(path, err)
	}
	return content, nil
}

// ReadPrivate is ReadText for private keys. It refuses a file that its group can write or other users can open. On
// Windows it cannot tell: access lists protect files there, and Go reports mode 0666 for every writable file.
func ReadPrivate(path string, limit int) ([]byte, error) {
	if runtime.GOOS == "windows" {
		return ReadText(path, limit)
	}

	path = Locate(path, "")
	if info, err := os.Stat(path); err == nil && !info.IsDir() && info.Mode().Perm()&0o027 != 0 {
		return nil, pathError(path, fmt.Errorf("the file has mode %04o; private keys need 0600", info.Mode().Perm()))
	}
	return ReadText(path, limit)
}

func pathError(path string, err error) error {
	if inner, ok := errors.AsType[*fs.PathError](err); ok {
		err = inner.Err
	}
	if MayBeSecret(path) {
		return &fs.PathError{Op: "open", Path: Hidden, Err: err}
	}
	return &fs.PathError{Op: "open", Path: Absolute(path), Err: err}
}

// Absolute returns the absolute form of path for a message.
func Absolute(path string) string {
	if absolute, err := filepath.Abs(path); err == nil && path != "" {
		return absolute
	}
	return path
}

// Locate returns the path that a user means. That is path itself if it exists. Otherwise Locate tries the path
// without outer blanks and quotes, and then a relative path in the directory dir, unless dir is empty. If nothing
// exists, it returns path.
func Locate(path, dir string) string {
	clean := Value(path)
	candidates := []string{path, clean}
	if dir != "" && !filepath.IsAbs(clean) {
		candidates = append(candidates, filepath.Join(dir, clean))
	}
	for _, candidate := range candidates {
		if clean != "" && Exists(candidate) {
			return candidate
		}
	}
	return path
}

// Exists reports whether something may be at path. A path that this user cannot inspect counts as existing, so that
// its reader reports the missing permission.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist) && !isImpossiblePath(err)
}

// isImpossiblePath reports whether err says that no file can have the path. Windows says so of a name with quotes or
// control characters.
func isImpossiblePath(err error) bool {
	const invalidName = syscall.Errno(123) // ERROR_INVALID_NAME
	if runtime.GOOS == "windows" && errors.Is(err, invalidName) {
		return true
	}
	return errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EINVAL)
}

// secretFileName matches names that are too plain to be a secret themselves.
var secretFileName = regexp.MustCompile(`^[\w.-]{1,40}\.(key|keys|secret|token|txt|pem|json|jwks?|creds|b64|hex)$`)

// Redact rewrites an error of Read for a setting that names a file with a secret. People put the secret itself into
// such settings, so the path stays only if it exists or clearly is a file name. Otherwise the error names the working
// directory.
func Redact(err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return err
	}
	_, missing := os.Lstat(failed.Path)
	exists := missing == nil && failed.Path != Hidden // Windows takes those dots for the working directory.
	if exists || secretFileName.MatchString(filepath.Base(failed.Path)) {
		return failed
	}
	return fmt.Errorf("%w (the working directory is %s)", failed.Err, Absolute("."))
}
