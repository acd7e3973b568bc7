package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// workIn changes to a new directory with these files.
func workIn(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	for path, content := range files {
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func loadFromDisk(t *testing.T, environ ...string) *Config {
	t.Helper()
	c, err := Loader{Environ: environ}.Load()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func wantWarnings(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}

func TestDataDirWithAnAccident(t *testing.T) {
	workIn(t, map[string]string{"data/revocations": ""})
	for _, dir := range []string{"data\r", `"data"`, "data ", "\r", "~/data", "data # comment", "${HOME}/data"} {
		environ := []string{"RESCIND_DATA_DIR=" + dir}
		if _, err := (Loader{Environ: environ}).Load(); err == nil || !strings.Contains(err.Error(), "data.dir is") {
			t.Errorf("%q is missing: %v", dir, err)
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Skipf("this file system has no such names: %v", err)
		}
		c := loadFromDisk(t, environ...)
		if c.Data.Dir != dir {
			t.Errorf("%q exists, but the node moves to %q", dir, c.Data.Dir)
		}
		wantWarnings(t, c.Warnings(), "data.dir (RESCIND_DATA_DIR) has ")
	}
}

func TestOrdinaryDataDirs(t *testing.T) {
	workIn(t, nil)
	for _, dir := range []string{"my data", "data#1", "data~", "./~/data"} {
		wantWarnings(t, loadFromDisk(t, "RESCIND_DATA_DIR="+dir).Warnings())
	}
}

func TestVariablesFromAnEnvFile(t *testing.T) {
	workIn(t, map[string]string{"cluster.key": "\uFEFFAAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n"})
	c := loadFromDisk(t, "RESCIND_CLUSTER_KEY_FILE=cluster.key\r", `RESCIND_TOKENS_LEEWAY="7s"`,
		"RESCIND_HTTP_ADDR=127.0.0.1:81\r", "RESCIND_ADMIN_TOKEN_FILE=\r", "RESCIND_NODE_NAME='a'",
		"RESCIND_FOLLOWER_KEY=k", "RESCIND_CLIENT_CERT_FILE=c", "RESCIND_CLIENT_KEY_FILE=k")
	if key, err := c.ClusterKey(); len(key) != 32 || key[31] != 31 {
		t.Errorf("cluster key: %v", err)
	}
	if c.Tokens.Leeway != 7*time.Second || c.HTTP.Addr != "127.0.0.1:81" || c.Admin.TokenFile != "" {
		t.Errorf("got %v, %q, %q", c.Tokens.Leeway, c.HTTP.Addr, c.Admin.TokenFile)
	}
	wantWarnings(t, c.Warnings(), "node.name (RESCIND_NODE_NAME) has quotes")
	wantWarnings(t, IgnoredVariables([]string{"\uFEFFRESCIND_DATA_DIR=data"}), "RESCIND_DATA_DIR is ignored")
}

func TestAdminTokenAsPeopleSaveIt(t *testing.T) {
	const token = "0123456789abcdef"
	for saved, want := range map[string]string{
		"\uFEFF" + token + "\r\n": token, "Bearer " + token: token, `"` + token + "\" \r\n": token,
	} {
		workIn(t, map[string]string{"admin.token": saved})
		c := loadFromDisk(t, "RESCIND_ADMIN_TOKEN_FILE=admin.token")
		if got, err := c.AdminToken(); string(got) != want || len(c.Warnings()) > 0 {
			t.Errorf("%q: got %q, %v, %q", saved, got, err, c.Warnings())
		}
	}
}

func TestRelativePathsFallBackToTheFile(t *testing.T) {
	dir := workIn(t, map[string]string{
		"etc/node.yaml": "admin: {token-file: both, tokens-file: missing.yaml}\ndata: {dir: data}\n" +
			"tokens: {issuers: lists/issuers.yaml}",
		"etc/lists/issuers.yaml": "- {issuer: a, hs256-secret-file: one, hs256-more-secret-files: [two]}",
		"etc/lists/one":          "", "etc/lists/two": "", "etc/both": "", "both": "", "etc/data/revocations": "",
	})
	c := loadFromDisk(t, "RESCIND_CONFIG=etc/node.yaml")
	i := c.Tokens.Issuers[0]
	got := []string{c.Admin.TokenFile, c.Data.Dir, i.HS256SecretFile, i.HS256MoreSecretFiles[0]}
	for n := range got {
		got[n] = filepath.ToSlash(got[n])
	}
	if want := []string{"both", "etc/data", "etc/lists/one", "etc/lists/two"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, err := c.Admins(); err == nil || !strings.Contains(err.Error(), filepath.Join(dir, "missing.yaml")) {
		t.Errorf("the error lacks the absolute path: %v", err)
	}
}

func TestAudienceWithCommas(t *testing.T) {
	workIn(t, map[string]string{"i": "- issuer: https://id.test\n  audience: api, web\n  hs256-secret-file: s\n"})
	c := loadFromDisk(t, "RESCIND_TOKENS_ISSUERS=i")
	wantWarnings(t, c.Warnings(), "issuers[0].audience is one value with a comma")
}

func TestAudienceWithSpaces(t *testing.T) {
	workIn(t, map[string]string{"i": "- issuer: https://id.test\n  audience: api web\n  hs256-secret-file: s\n" +
		"  hs256-more-secret-files: old secret\n  require-claims: role:team lead\n"})
	c := loadFromDisk(t, "RESCIND_TOKENS_ISSUERS=i")
	wantWarnings(t, c.Warnings(), "issuers[0].audience is one value with a space")
}

func TestFilesThatAreEmptyFromTheStart(t *testing.T) {
	workIn(t, map[string]string{"node.yaml": "", "issuers.yaml": "\n"})
	environ := []string{"RESCIND_CONFIG=node.yaml", "RESCIND_TOKENS_ISSUERS=issuers.yaml"}
	c := loadFromDisk(t, environ...)
	if err := c.CheckNotEmptied(loadFromDisk(t, environ...)); err != nil {
		t.Error(err)
	}
	if got := c.Files(); !slices.Equal(got, []string{"node.yaml", "issuers.yaml"}) {
		t.Errorf("only %q are watched for changes", got)
	}
}

func TestValidJSONIsValid(t *testing.T) {
	workIn(t, map[string]string{
		"good": "\uFEFF[{\"issuer\"\n\t:" + `"https:\/\/id.test","audience":["\ud83d\ude00",1e3],"jwks-url":null,` +
			`"allow-no-exp":true,"hs256-secret-file":"s"}]`,
		"bad": "[\r\n{\"issuer\": \"https://id.test\"\r\n},\r\n{\"isuer\": 1}]",
	})
	i := loadFromDisk(t, "RESCIND_TOKENS_ISSUERS=good").Tokens.Issuers[0]
	if i.Issuer != "https://id.test" || !slices.Equal(i.Audience, []string{"😀", "1e3"}) || !i.AllowNoExp {
		t.Errorf("got %+v", i)
	}
	_, err := Loader{Environ: []string{"RESCIND_TOKENS_ISSUERS=bad"}}.Load()
	if err == nil || !strings.Contains(err.Error(), "(bad:4)") {
		t.Errorf("want line 4: %v", err)
	}
}

func TestPastedYAML(t *testing.T) {
	c, err := load(nil, nil, "cluster: {bootstrap: True}\ntokens: {issuers: [{issuer: 'https://a', allow-no-exp: TRUE}]}")
	if err != nil || !c.Cluster.Bootstrap || !c.Tokens.Issuers[0].AllowNoExp {
		t.Errorf("booleans in capitals: %v", err)
	}
	for file, want := range map[string]string{
		"```yaml\nlog: {}\n```":                    "(node.yaml:1): use the text without the ```",
		"log:\n\tlevel: info":                      "(node.yaml:2): use spaces",
		"log:\n  level:\u00a0info\n  format: text": "(node.yaml:2): use ordinary spaces",
		"// logs\nlog:\n  level: info":             "(node.yaml:1): use # to start",
		"node:\n  name: Zo\xeb":                    "(node.yaml:2): use UTF-8",
	} {
		if _, err := load(nil, nil, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

func TestLargeSettingsAreRefusedCheaply(t *testing.T) {
	var unknown, bomb strings.Builder
	for i := range 90_000 {
		fmt.Fprintf(&unknown, "k%d: 1\n", i)
	}
	bomb.WriteString("a0: &a0 [x, x]\n")
	for i := range 60 {
		fmt.Fprintf(&bomb, "a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for name, c := range map[string]struct{ file, want string }{
		"1 MB of issuers":     {"tokens: {issuers: [" + strings.Repeat("a,", 500_000) + "]}", "at most 150000"},
		"many bad issuers":    {"tokens: {issuers: [" + strings.Repeat("a,", 5000) + "]}", "more than 100 problems"},
		"many issuers":        {"tokens:\n issuers:\n" + strings.Repeat(" - issuer: a\n", 5001), "at most 5000 issuers"},
		"90,000 unknown keys": {unknown.String(), "more than 100 problems"},
		"one long key":        {`{"` + strings.Repeat("k", 100_000) + `": 1}`, "no such setting"},
		"an alias bomb":       {bomb.String(), "without anchors"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := load(nil, nil, c.file)
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), c.want) || len(err.Error()) > 200<<10 {
			t.Errorf("%s: want a short error with %q, got %.200v", name, c.want, err)
		}
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 100 {
			t.Errorf("%s: allocated %d MiB", name, used)
		}
	}
}

func TestAnEmptySafeguardGetsAWarning(t *testing.T) {
	workIn(t, map[string]string{
		"empty.yaml":  "checks:\n  on-stale:\n  max-staleness: 5s\nrevocations: {ack: null}\n",
		"reject.yaml": "checks: {on-stale: reject}\n",
	})
	wantWarnings(t, loadFromDisk(t, "RESCIND_CONFIG=empty.yaml").Warnings(),
		"checks.on-stale (empty.yaml:2) is empty", "revocations.ack (empty.yaml:4) is empty")
	wantWarnings(t, loadFromDisk(t, `RESCIND_CHECKS_ON_STALE=""`, "RESCIND_NATS_URL=").Warnings(), "checks.on-stale (")
	wantWarnings(t, loadFromDisk(t, "RESCIND_CHECKS_ON_STALE=", "RESCIND_CONFIG=reject.yaml").Warnings())
}
