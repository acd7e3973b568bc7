package guard_test

import (
	"go/parser"
	gotoken "go/token"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"rescind/guard"
)

func TestPackageCommentHasARowForEachMethod(t *testing.T) {
	file := must(parser.ParseFile(gotoken.NewFileSet(), "doc.go", nil, parser.ParseComments))
	row := regexp.MustCompile(`(?m)^\t[a-z].*  ([A-Z]\w+)$`)
	var listed []string
	for _, match := range row.FindAllStringSubmatch(file.Doc.Text(), -1) {
		listed = append(listed, match[1])
	}
	slices.Sort(listed)

	var methods []string
	for method := range reflect.TypeFor[*guard.Guard]().Methods() {
		methods = append(methods, method.Name)
	}
	if !slices.Equal(listed, methods) {
		t.Errorf("the table in doc.go lists\n%v\nbut Guard has the methods\n%v", listed, methods)
	}
}
