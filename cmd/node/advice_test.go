package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// advisedCommand matches a command line in a message. Messages put command lines in single quotes.
var advisedCommand = regexp.MustCompile(`'rescind ([^']+)'`)

// Operators type what a finding or a problem tells them to, so each command and flag that one names must exist.
// TestTextsNameSettings does the same for settings.
func TestAdviceNamesRealCommands(t *testing.T) {
	root, found := commands(), 0
	for _, text := range stringsIn(t, "../../internal/server", "../../internal/base/problem") {
		for _, match := range advisedCommand.FindAllStringSubmatch(text, -1) {
			found++
			command, rest, err := root.Find(strings.Fields(match[1]))
			if err == nil {
				err = command.ParseFlags(rest)
			}
			if err != nil {
				t.Errorf("%s: %v", match[0], err)
			} else if args := command.Flags().Args(); len(args) > 0 && !strings.Contains(command.Use, " "+args[0]) {
				t.Errorf("%s: %s has no subcommand or argument %s", match[0], command.CommandPath(), args[0])
			}
		}
	}
	if found < 10 {
		t.Errorf("found only %d commands in the messages", found)
	}
}

// stringsIn returns the string constants of the Go files below dirs, without tests. It joins concatenated literals.
func stringsIn(t *testing.T, dirs ...string) (texts []string) {
	t.Helper()
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				text, isString := joinLiterals(n)
				if isString {
					texts = append(texts, text)
				}
				return !isString
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

// joinLiterals returns the value of n if n is a string literal or a sum of string literals.
func joinLiterals(n ast.Node) (string, bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, leftOK := joinLiterals(n.X)
		right, rightOK := joinLiterals(n.Y)
		return left + right, leftOK && rightOK && n.Op == token.ADD
	}
	return "", false
}
