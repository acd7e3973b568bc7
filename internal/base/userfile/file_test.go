package userfile_test

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"rescind/internal/base/userfile"
)

func save(t *testing.T, path, content string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReadRefusesWithinItsLimit(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.Truncate(save(t, "huge", ""), 3<<30); err != nil {
		t.Fatal(err)
	}
	cases := map[string]string{
		"huge":    filepath.Join(dir, "huge") + ": the file is larger than 1 MiB",
		".":       dir + ": the path is a directory",
		"missing": filepath.Join(dir, "missing") + ": ",
	}
	if userfile.Exists("/dev/zero") {
		cases["/dev/zero"] = "larger than 1 MiB"
	}
	for path, want := range cases {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := userfile.ReadText(path, userfile.MaxBytes)
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), want) || errors.Is(err, fs.ErrNotExist) != (path == "missing") {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 8*userfile.MaxBytes {
			t.Errorf("%s: allocated %d bytes", path, used)
		}
	}
	if got, err := userfile.Read(save(t, "full", strings.Repeat("\xff", 1024)), 1024); len(got) != 1024 {
		t.Errorf("a file at the limit: %v", err)
	}
}

func TestLocatePrefersThePathAsGiven(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"both", "etc/both", "etc/beside", "odd ", "odd"} {
		save(t, path, "")
	}
	beside, absolute := filepath.Join("etc", "beside"), userfile.Absolute("/beside")
	for given, want := range map[string]string{
		"both": "both", "beside": beside, "both\r": "both", `"beside"`: beside, "odd ": "odd ",
		"missing": "missing", absolute: absolute, "": "",
	} {
		if got := userfile.Locate(given, "etc"); got != want {
			t.Errorf("Locate(%q) = %q, want %q", given, got, want)
		}
	}
}

func TestRedactHidesWhatMayBeASecret(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for path, shown := range map[string]bool{"hs256.secret": true, "Zm9v/YmFy0123456789": false, "hunter2": false} {
		_, err := userfile.Read(path, 1024)
		if text := userfile.Redact(err).Error(); strings.Contains(text, path) != shown || !strings.Contains(text, dir) {
			t.Errorf("%s: %s", path, text)
		}
	}
}

func TestSecret(t *testing.T) {
	for saved, want := range map[string][2]string{
		"k3y":       {"k3y", ""},
		"\uFEFFk3y": {"k3y", "a byte-order mark"},
		"k3y\n\n":   {"k3y", "an extra line break"},
		"k3y\r":     {"k3y", "a carriage return"},
		"'k3y'\n":   {"k3y", "quotes around it"},
		"k3y\u00a0": {"k3y", "a blank at its start or end"},
		`"k3y`:      {`"k3y`, ""},
		inUTF16("\uFEFFk3y\r\n", binary.LittleEndian): {"k3y", "the encoding UTF-16"},
	} {
		if got := [2]string{string(userfile.Secret([]byte(saved))), userfile.Accident(saved)}; got != want {
			t.Errorf("%q: got %q, want %q", saved, got, want)
		}
	}
	for _, random := range []string{" \x9f\x03k\n", "\"\x01\x02\"", "\xff\xfea"} {
		if got := userfile.Secret([]byte(random)); string(got) != random {
			t.Errorf("the binary secret %q became %q", random, got)
		}
	}
}

func TestCredentialKeepsQuotesThatMayBelongToIt(t *testing.T) {
	for saved, want := range map[string]string{
		"\uFEFFabc\r\n": "abc", `"Bearer abc"`: "abc", "“abc”": "abc", `"abc"`: `"abc"`, "abc\ndef": "abc\ndef",
	} {
		if got := userfile.Credential(saved); got != want {
			t.Errorf("Credential(%q) = %q, want %q", saved, got, want)
		}
	}
}

func TestReadPEMLosesNoBlock(t *testing.T) {
	block := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: make([]byte, 91)}))
	two := block + block
	const refused = -1
	for name, c := range map[string]struct {
		saved  string
		blocks int
	}{
		"a mark in each joined file": {"\uFEFF" + block + "\uFEFF" + block, 2},
		"UTF-16":                     {inUTF16("\uFEFF"+two, binary.BigEndian), 2},
		"carriage returns alone":     {strings.ReplaceAll(two, "\n", "\r"), 2},
		"indented":                   {"  " + strings.ReplaceAll(two, "\n", "\n  "), 2},
		"joined without a break":     {strings.TrimSpace(block) + "\uFEFF" + block, 2},
		"on one line":                {strings.ReplaceAll(two, "\n", " "), 2},
		"as a JSON string":           {`"` + strings.ReplaceAll(two, "\n", `\n`) + `"`, 2},
		"below a title":              {"subject=CN = a\n-----\n" + two, 2},
		"one commented out":          {block + "# " + strings.ReplaceAll(block, "\n", "\n# "), 1},
		"cut off":                    {two[:len(two)-40], refused},
		"without its first line":     {two[10:], refused},
		"with a wrong character":     {strings.Replace(two, "AAAA", "AA!A", 1), refused},
	} {
		text, err := userfile.ReadPEM(save(t, filepath.Join(t.TempDir(), "k.pem"), c.saved), userfile.MaxBytes)
		blocks := 0
		for b, rest := pem.Decode(text); b != nil && len(b.Bytes) == 91; b, rest = pem.Decode(rest) {
			blocks++
		}
		if err != nil && strings.Contains(err.Error(), "only 1 of 2 PEM blocks") {
			blocks = refused
		}
		if blocks != c.blocks {
			t.Errorf("%s: %d blocks, want %d (%v)", name, blocks, c.blocks, err)
		}
	}
}

func TestKeyPairNamesTheCause(t *testing.T) {
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("key")})
	for want, content := range map[string]string{
		"passphrase": string(encrypted), "base64 -d": base64.StdEncoding.EncodeToString(encrypted),
	} {
		path := save(t, filepath.Join(t.TempDir(), "tls.pem"), content)
		if _, err := userfile.KeyPair(path, path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestExplainJSON(t *testing.T) {
	refused := errors.New("refused")
	for text, want := range map[string]string{"{\n\"a\": 1,\n}": "; line 3 ", " ": "; the text is empty", "[]": ""} {
		if err := userfile.ExplainJSON(refused, []byte(text)); !strings.HasPrefix(err.Error(), "refused"+want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestDamage(t *testing.T) {
	encode := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	body := "." + encode(`{"sub":"ada"}`) + "."
	good := encode(`{"alg":"HS256"}`) + body + encode(strings.Repeat("s", 32))
	encrypted := encode(`{"alg":"dir","enc":"A256GCM"}`) + "..iv.text." + encode(strings.Repeat("t", 16))
	for _, text := range []string{
		good, encrypted, encode(`{"alg":"none"}`) + body, "not.a.token", "opaque", encode(`{"iv":"an opaque token"}`),
	} {
		if err := userfile.Damage(text); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
	for _, text := range []string{
		good[1:], good[:30], good[:len(good)-1], good + "A", good + "=", good + ",", good + good, "JWT " + good,
		good[:5] + " " + good[5:], strings.ReplaceAll(good, ".", "%2E"), encrypted[:len(encrypted)-2],
		good[:28] + good[29:], good[:28] + good[32:],
	} {
		if userfile.Damage(text) == nil {
			t.Errorf("%q counts as intact", text)
		}
	}
}
