package manual_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// alertRules is the file to which deploy/observe/rules.yml links. Git for Windows makes no symbolic links.
const alertRules = "deploy/helm/rescind/rules.yml"

// runbooksIntroduction has apostrophes in place of backquotes, which a raw string cannot hold.
const runbooksIntroduction = `# Runbooks

<!-- made from deploy/observe/rules.yml by: make generate -->

Each [alert](../deploy/observe/rules.yml) has a section here. These incidents have pages of their own:

- [The database is down](library/database-outage.md). **Restart nothing, and fix the database.**
- [The database must be restored](library/restore-database.md). Read that first, because a restore can undo logouts.
- [A secret, a key or a dump has leaked, or the cluster key is lost](library/leaks.md).

Start with the log, and with 'rescind status', which names the store. A Go replica needs
[an admin port](library/monitoring.md#the-admin-port) for that command, and takes its
[settings](reference/configuration.md) as variables. In Kubernetes, 'kubectl port-forward' reaches an unready pod.

Nodes catch up by themselves once the cause is fixed. An alert that counts events can keep firing for the length of its
window, which is between two minutes and an hour.

Before you restart or **rebuild a node**, find out where the list is:

- **In a database:** Replace replicas only while the database is up, and never during a restore.
- **In JetStream:** Replace nodes only while the stream is [healthy](server/jetstream.md#when-the-stream-fails).
- **In memory:** Replace one replica while the others are ready. **Never restart all replicas at once**, because that
  logs every user out.
- **On disks:** To rebuild a node, start it [with an empty data directory](server/disks.md#replace-a-machine-or-a-disk)
  while the others are ready.
`

// formerAlerts keeps the links in the rules of earlier releases working.
const formerAlerts = `
## Alerts of earlier releases

### RescindFull

See [RescindRefuses](#rescindrefuses).

### RescindMinority

See [RescindChecksRefused](#rescindchecksrefused).

### RescindNotReady

See [RescindChecksRefused](#rescindchecksrefused).
`

// TestRunbooksFollowTheAlertRules generates the runbooks, so that an alert and its runbook give the same advice.
func TestRunbooksFollowTheAlertRules(t *testing.T) {
	var file struct {
		Groups []struct{ Rules []yaml.Node }
	}
	if err := yaml.Unmarshal([]byte(read(t, alertRules)), &file); err != nil {
		t.Fatal(err)
	}

	page := strings.ReplaceAll(runbooksIntroduction, "'", "`")
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			if _, title, found := strings.Cut(rule.HeadComment, "# Section: "); found {
				page += "\n## " + title + "\n"
			}
			page += runbookOf(t, rule)
		}
	}
	page += formerAlerts

	if *update {
		if err := os.WriteFile(root+"/docs/runbooks.md", []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, "docs/runbooks.md") != page {
		t.Errorf("docs/runbooks.md differs from %s; edit that, and run: make generate", alertRules)
	}
}

var (
	// secondGroup matches the start of the alerts that the manual does not show.
	secondGroup = regexp.MustCompile(`\n+  - name: rescind\n`)

	// runbookText matches the parts of a group that only its runbooks need.
	runbookText = regexp.MustCompile(`(?m)^ +# Section: .*\n|^ {10}(description|do): .*\n(( {12}.*)?\n)*`)
)

// TestRunbooksFirstGroupIsShown generates the group with which the page about monitoring begins, so that each rule is
// written once.
func TestRunbooksFirstGroupIsShown(t *testing.T) {
	const page = "docs/library/monitoring.md"
	_, groups, _ := strings.Cut(read(t, alertRules), "\ngroups:\n")
	group := runbookText.ReplaceAllString("groups:\n"+secondGroup.Split(groups, 2)[0]+"\n", "")
	if count := strings.Count(group, "- alert:"); count != 6 {
		t.Errorf("the first group has %d alerts, but %s promises six", count, page)
	}

	text := read(t, page)
	want := strings.Replace(text, blocksOf(text, "yaml")[0], group, 1)
	if *update {
		if err := os.WriteFile(root+"/"+page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, page) != want {
		t.Errorf("%s differs from %s; edit that, and run: make generate", page, alertRules)
	}
}

// runbookOf returns the section of one alert. Its heading gives the anchor in the alert's runbook_url.
func runbookOf(t *testing.T, node yaml.Node) string {
	t.Helper()
	var rule struct {
		Alert       string
		Labels      struct{ Severity string }
		Annotations struct{ Description, Do string }
	}
	if err := node.Decode(&rule); err != nil {
		t.Fatal(err)
	}

	text := fmt.Sprintf("Severity: %s. %s\n**Fix.** %s",
		rule.Labels.Severity, rule.Annotations.Description, rule.Annotations.Do)
	if strings.Contains(text, "{{") {
		t.Errorf("%s has a template outside its summary, which the runbook cannot show", rule.Alert)
	}
	return "\n### " + rule.Alert + "\n" + layOutParagraphs(linkPages(t, text))
}

// linkPages turns each path of a page into a link, whose text is the heading that the path leads to.
func linkPages(t *testing.T, text string) string {
	t.Helper()
	return pagePath.ReplaceAllStringFunc(text, func(target string) string {
		file, anchor, _ := strings.Cut(target, "#")
		for _, m := range heading.FindAllStringSubmatch(read(t, file), -1) {
			if anchor == "" || slug(m[1]) == anchor {
				return fmt.Sprintf("[%s](%s)", m[1], strings.TrimPrefix(target, "docs/"))
			}
		}
		t.Errorf("%s refers to %s, but that page has no such heading", alertRules, target)
		return target
	})
}

// layOutParagraphs returns Markdown for a text in which each line is a paragraph or an item of a list.
func layOutParagraphs(text string) string {
	var page strings.Builder
	followsItem := false
	for paragraph := range strings.SplitSeq(text, "\n") {
		isItem := strings.HasPrefix(paragraph, "- ")
		if !isItem || !followsItem {
			page.WriteString("\n")
		}
		indent := ""
		if isItem {
			indent = "  "
		}
		page.WriteString(wrapParagraph(paragraph, indent))
		followsItem = isItem
	}
	return page.String()
}

// unbreakable matches a word. A span of code counts as a part of one word, so that a command stays on one line.
var unbreakable = regexp.MustCompile("(`[^`]*`|\\S)+")

// wrapParagraph breaks a paragraph at 120 columns, and indents all its lines but the first.
func wrapParagraph(paragraph, indent string) string {
	var lines []string
	line := ""
	for _, word := range unbreakable.FindAllString(paragraph, -1) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line+" "+word) > 120:
			lines = append(lines, line)
			line = indent + word
		default:
			line += " " + word
		}
	}
	return strings.Join(append(lines, line), "\n") + "\n"
}
