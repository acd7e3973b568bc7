// Package manual_test keeps the documentation true. It follows the links, generates the reference of the HTTP API,
// and runs the tutorials.
package manual_test

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// root is the repository's directory, to which all paths in these tests are relative.
const root = "../../.."

var repository = os.DirFS(root)

var (
	codeBlock  = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	codeSpan   = regexp.MustCompile("`[^`]*`")
	linkTarget = regexp.MustCompile(`(?m)\]\(([^)\s]+)[^)]*\)|^\[[^]]+\]: +(\S+)`)
	heading    = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInSlug  = regexp.MustCompile(`[^\pL\pN _-]`)
	pagePath   = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
)

func TestLinksLeadSomewhere(t *testing.T) {
	for _, page := range files(t, ".", ".md") {
		for _, target := range links(t, page) {
			checkTarget(t, page, target)
		}
	}
}

// TestNamedPagesExist covers the pages that comments, error messages, alerts and scripts refer to.
func TestNamedPagesExist(t *testing.T) {
	sources := files(t, ".", ".go", ".md", ".json", ".yaml", ".yml", ".conf", ".service", ".html", ".py", ".txt",
		".tpl", ".js", ".mjs", ".php", ".java", ".lua", ".cfg", ".sh")
	sources = append(sources, "NOTICE", "Makefile")
	for _, file := range append(sources, files(t, ".ci", "", ".sh")...) {
		text := read(t, file)
		if !strings.Contains(text, "docs/") {
			continue // much faster than the expression
		}
		for _, target := range pagePath.FindAllString(text, -1) {
			checkTarget(t, file, target)
		}
	}
}

func TestIndexesNameEveryPage(t *testing.T) {
	indexes := []string{"docs/README.md", "docs/library/README.md", "docs/server/README.md"}
	listed := slices.Clone(indexes)
	for _, index := range indexes {
		listed = append(listed, links(t, index)...)
	}

	for _, page := range files(t, "docs", ".md") {
		if !slices.Contains(listed, page) {
			t.Errorf("none of %v has a link to %s", indexes, page)
		}
	}
}

// TestNamedSettingsAndMetricsExist compares every page with the two references that are generated from the code.
// A page may also name a value of the Helm chart, since those look like settings.
func TestNamedSettingsAndMetricsExist(t *testing.T) {
	settings, metrics := read(t, "docs/reference/configuration.md"), read(t, "docs/reference/metrics.md")
	setting := regexp.MustCompile("`(([a-z-]+)\\.[a-z-]+)[`:]")
	fileName := regexp.MustCompile(`\.(key|token|jwks|yaml|conf|log|go)$`)
	metric := regexp.MustCompile("`(rescind_\\w+)[`{ ]")
	helm := helmValues(t)
	ddl := read(t, "docs/library/database.md") + read(t, "docs/reference/session-rules.md")
	for _, page := range append(files(t, "docs", ".md"), "README.md", "CONTRIBUTING.md", "SECURITY.md") {
		text := read(t, page)
		for _, m := range setting.FindAllStringSubmatch(text, -1) {
			isSetting := strings.Contains(settings, "\n## "+m[2]+"\n") && !fileName.MatchString(m[1])
			if isSetting && !helm[m[1]] && !strings.Contains(settings, "| `"+m[1]+"`") {
				t.Errorf("%s names %s, which is not a setting", page, m[1])
			}
		}
		for _, m := range metric.FindAllStringSubmatch(text, -1) {
			isTable := strings.Contains(ddl, "CREATE TABLE IF NOT EXISTS "+m[1]+" ")
			if page != "docs/reference/metrics.md" && !isTable && !strings.Contains(metrics, "`"+m[1]+"`") {
				t.Errorf("%s names %s, which is not a metric", page, m[1])
			}
		}
	}
}

// helmValues returns the chart's values of the form "section.name".
func helmValues(t *testing.T) map[string]bool {
	t.Helper()
	var chart map[string]any
	if err := yaml.Unmarshal([]byte(read(t, "deploy/helm/rescind/values.yaml")), &chart); err != nil {
		t.Fatal(err)
	}
	values := map[string]bool{}
	for section, content := range chart {
		fields, _ := content.(map[string]any)
		for name := range fields {
			values[section+"."+name] = true
		}
	}
	return values
}

// checkTarget reports a target whose file or anchor does not exist.
func checkTarget(t *testing.T, from, target string) {
	t.Helper()
	file, anchor, _ := strings.Cut(target, "#")
	if _, err := fs.Stat(repository, file); err != nil {
		t.Errorf("%s refers to %s, which does not exist", from, file)
	} else if anchor != "" && !slices.Contains(anchorsOf(t, file), anchor) {
		t.Errorf("%s refers to %s, but that page has no such heading", from, target)
	}
}

// links returns the targets that a page has within the repository.
func links(t *testing.T, page string) (targets []string) {
	t.Helper()
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(read(t, page), ""), "code")
	for _, m := range linkTarget.FindAllStringSubmatch(prose, -1) {
		switch target := m[1] + m[2]; {
		case strings.HasPrefix(target, "#"):
			targets = append(targets, page+target)
		case !strings.Contains(target, ":"):
			targets = append(targets, path.Join(path.Dir(page), target))
		}
	}
	return targets
}

// knownAnchors holds the results of anchorsOf, because many links lead to the same long pages.
var knownAnchors = map[string][]string{}

func anchorsOf(t *testing.T, file string) []string {
	if _, isKnown := knownAnchors[file]; !isKnown {
		knownAnchors[file] = anchors(read(t, file))
	}
	return knownAnchors[file]
}

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(text string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		anchor := slug(m[1])
		for n := 1; slices.Contains(all, anchor); n++ {
			anchor = fmt.Sprintf("%s-%d", slug(m[1]), n)
		}
		all = append(all, anchor)
	}
	return all
}

func slug(title string) string {
	return strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// files returns the files below a directory that have one of the extensions. It skips hidden directories and test data.
func files(t *testing.T, folder string, extensions ...string) (found []string) {
	t.Helper()
	err := fs.WalkDir(repository, folder, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != folder && (entry.Name()[0] == '.' || entry.Name() == "testdata"):
			return fs.SkipDir
		case !entry.IsDir() && slices.Contains(extensions, path.Ext(name)):
			found = append(found, name)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("found %d files in %s: %v", len(found), folder, err)
	}
	return found
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// section returns the text between a second-level heading and the next one.
func section(t *testing.T, page, title string) string {
	t.Helper()
	_, rest, found := strings.Cut(read(t, page), "\n## "+title+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, title)
	}
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}
