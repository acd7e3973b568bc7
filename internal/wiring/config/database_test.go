package config

import (
	"strings"
	"testing"

	"rescind/internal/wiring/dburl"
)

func TestDatabaseMistakes(t *testing.T) {
	const url = "--store.url=postgres://app:hunter2@db/app"
	for args, want := range map[string]string{
		"--store.kind=sql":                                   "set it or store.url-file",
		"--store.url=sqlite:///app.db":                       "RESCIND_DATA_DIR",
		"--store.url=postgres://app:hunter2/x@db/app":        "percent-encode",
		"--store.url=postgres://app:hunter2#x@db/app":        "percent-encode",
		"--store.url=postgres://db/app&password=hunter2":     "a URL such as",
		"--store.url=postgres://app:hunter2@p:r:i/app":       "?host=/cloudsql/",
		"--store.url=host=db,password=hunter2":               "a URL such as",
		url + " --store.kind=disk":                           "set it to sql",
		url + " --store.url-file=url":                        "either this or store.url",
		url + " --cluster.key-file= --gossip.join=127.0.0.1": "RESCIND_CLUSTER_KEY",
		url + " --cluster.members=a":                         "the members register there",
		url + " --store.replicas=3":                          "a database has no stream",
		url + " --cluster.follow=127.0.0.1:1":                "a follower holds revocations in memory only",
		url + " --gossip.off=true --gossip.join=api:7946":    "remove gossip.join",
	} {
		_, err := load(strings.Fields(args), []string{"RESCIND_CLUSTER_KEY_FILE=k"}, "")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q and no password", args, err, want)
		}
	}
}

func TestDatabasePasswordIsNotPrinted(t *testing.T) {
	for _, url := range []string{
		"postgres://app:hunter2@db/app", "postgres://db/app?password=hunter2", "mysql://app:1?hunter2@db/app",
		"mysql://db/app?pwd=hunter2",
	} {
		args := []string{"--store.url=" + url, "--one-time.strict=true", "--cluster.key-file=k"}
		var out strings.Builder
		c := mustLoad(t, args, nil, "")
		if err := c.Print(&out, false); err != nil || strings.Contains(out.String(), "hunter2") || !c.InDatabase() {
			t.Errorf("%s: %v, store %s, printed as %q", url, err, c.Store.Kind, dburl.Redact(url))
		}
	}
}

// An empty URL comes from a variable that is not set. The default store would give each node a list of its own.
func TestEmptyDatabaseURL(t *testing.T) {
	type layers struct {
		flag, variable, file string
	}
	for _, empty := range []layers{
		{variable: "RESCIND_STORE_URL="},
		{variable: "RESCIND_STORE_URL= \r"},
		{variable: `RESCIND_STORE_URL=""`},
		{variable: "RESCIND_STORE_URL_FILE="},
		{flag: "--store.url="},
		{flag: "--store.url-file="},
		{flag: "--store.url=", file: "store: {url: 'postgres://db/app'}"},
		{file: `store: {url: ""}`},
		{file: `store: {url-file: " "}`},
		{file: "store:\n  url:\n"},
	} {
		loadWith := func(variables ...string) (*Config, error) {
			variables = append(variables, empty.variable, "RESCIND_CLUSTER_KEY_FILE=k")
			return load(strings.Fields(empty.flag), variables, empty.file)
		}
		for _, noStore := range []string{"", "RESCIND_STORE_KIND=", "RESCIND_DATA_DIR=/data"} {
			if _, err := loadWith(noStore); err == nil || !strings.Contains(err.Error(), "the value is empty") {
				t.Errorf("%+v with %q: got %v", empty, noStore, err)
			}
		}
		for _, store := range []string{
			"RESCIND_STORE_KIND=disk", "RESCIND_STORE_KIND=memory", "RESCIND_CLUSTER_FOLLOW=127.0.0.1:1",
		} {
			if c, err := loadWith(store); err != nil || c.InDatabase() {
				t.Errorf("%+v with %s: got %v", empty, store, err)
			}
		}
	}

	for _, url := range []string{"--store.url=postgres://db/app", "--store.url-file=url"} {
		variables := []string{"RESCIND_STORE_URL=", "RESCIND_STORE_URL_FILE=", "RESCIND_CLUSTER_KEY_FILE=k"}
		if c := mustLoad(t, []string{url}, variables, ""); !c.InDatabase() {
			t.Errorf("%s beside empty variables selects the store %s", url, c.Store.Kind)
		}
	}
}
