package report

import (
	"flag"
	"fmt"
	"strings"
	"testing"
)

func parseWithASecret(args ...string) (*Result, error) {
	fs := flag.NewFlagSet("load", flag.ContinueOnError)
	fs.SetOutput(new(strings.Builder))
	fs.String("body", "", "")
	fs.String("route", "", "")
	fs.Bool("on", false, "")

	r := New("load")
	r.Redact = func(flag, value string) string {
		if flag == "body" {
			return "hidden"
		}
		return value
	}
	return r, r.Parse(fs, args)
}

func TestTheRecordedCommandHasNoSecret(t *testing.T) {
	r, err := parseWithASecret("--on", "-body", "--route=hunter2", "--route", "GET /it's", "--body=a=hunter2")
	if err != nil {
		t.Fatal(err)
	}
	r.Finish()

	const want = `bench load --on -body hidden --route 'GET /it'\''s' --body=hidden`
	if r.Command != want || r.Setting["body"] != "hidden" {
		t.Errorf("the command is %s, with the settings %v", r.Command, r.Setting)
	}
}

func TestTheRestOfASecretIsNotQuoted(t *testing.T) {
	for line, want := range map[string]string{
		"--body password=my hunter2":    "also that of --body",
		"--route /login p=hunter2":      "argument number 3",
		"--body password=my -hunter2":   "argument 3 is an unknown flag",
		"--body password=my ---hunter2": "argument number 3",
		"--on=hunter2":                  "invalid boolean value for -on",
		"--bdoy=hunter2":                "--bdoy is not defined",
	} {
		r, err := parseWithASecret(strings.Fields(line)...)
		if all := fmt.Sprint(err, r.flags.Output()); strings.Contains(all, "hunter2") || !strings.Contains(all, want) {
			t.Errorf("%s gives %s", line, all)
		}
	}
}
