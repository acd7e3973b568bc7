// Command api compares the Go API of a tree with that of a release. `.ci/step api` runs it.
//
//	api TREE NUMBER RELEASED-TREE
//
// It fails on each incompatible change that changed-types.md does not list for the release, and on each listed
// name that has not changed. A removal fails even if it is listed.
package main

import (
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// exceptionsPage lists the names that may differ from each release. The path is relative to the tree.
const exceptionsPage = ".ci/api/changed-types.md"

func main() {
	log.SetFlags(0)
	if len(os.Args) != 4 {
		log.Fatal("usage: api TREE NUMBER RELEASED-TREE")
	}
	tree, release, releasedTree := os.Args[1], os.Args[2], os.Args[3]
	page, err := os.ReadFile(filepath.Join(tree, exceptionsPage))
	if err != nil {
		log.Fatal(err)
	}
	released, err := load(releasedTree)
	if err != nil {
		log.Fatalf("load %s: %v", release, err)
	}
	current, err := load(tree)
	if err != nil {
		log.Fatalf("load %s: %v", tree, err)
	}

	changes := incompatible(released, current)
	problems := judge(changes, listed(string(page), release))
	for _, problem := range problems {
		fmt.Printf("%s: %s\n", release, problem)
	}
	fmt.Printf("%s: %d packages, %d incompatible changes, %d problems\n",
		release, len(released.importable), len(changes), len(problems))
	if len(problems) > 0 {
		os.Exit(1)
	}
}

// change is an incompatible change of a name such as "token.Verifier.Verify".
type change struct{ name, what string }

// qualifier matches what precedes a name of the module in a message of apidiff.
var qualifier = regexp.MustCompile(`^(\S*?\(\*)?\S*?(` + public + `|` + hidden + `)|` + public + `|` + hidden)

func incompatible(released, current *module) (changes []change) {
	for _, path := range released.importable {
		if !slices.Contains(current.importable, path) {
			changes = append(changes, change{path, "removed"})
		}
	}
	for _, c := range apidiff.Changes(released.merged, current.merged).Changes {
		if !c.Compatible {
			name, what, _ := strings.Cut(qualifier.ReplaceAllString(c.Message, ""), ": ")
			changes = append(changes, change{strings.ReplaceAll(name, ")", ""), what})
		}
	}
	return changes
}

// listed returns the names in the first column of the table below the heading "## From NUMBER" of a release.
func listed(page, release string) map[string]bool {
	_, section, _ := strings.Cut(page, "\n## From "+release+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	names := make(map[string]bool)
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(section, -1) {
		for _, name := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(cell, -1) {
			names[name[1]] = true
		}
	}
	return names
}

func judge(changes []change, listed map[string]bool) (problems []string) {
	unneeded := maps.Clone(listed)
	for _, c := range changes {
		delete(unneeded, c.name)
		if c.what == "removed" || !listed[c.name] {
			problems = append(problems, c.name+": "+c.what)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unneeded)) {
		problems = append(problems, name+": has not changed; remove it from "+exceptionsPage)
	}
	return problems
}
