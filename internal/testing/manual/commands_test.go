package manual_test

import (
	"regexp"
	"strings"
	"testing"
)

var (
	shellQuotation = regexp.MustCompile(`\\.|'[^']*'|"(?:[^"\\]|\\.)*"`)
	shellComment   = regexp.MustCompile(`(^|[\s;&|])#`)
)

// An interactive zsh without settings, as on a Mac, passes a comment on to the command as arguments.
func TestCommandsHaveNoComments(t *testing.T) {
	for _, page := range files(t, ".", ".md") {
		for _, line := range commentedCommands(read(t, page)) {
			t.Errorf("%s has a comment among commands; move it to the text: %s", page, line)
		}
	}
}

func TestCommentsAmongCommandsAreFound(t *testing.T) {
	for block, want := range map[string]int{
		"sh\nmake   # it's quick":           1,
		"bash\n# first\nmake;# second":      2,
		"console\n$ make # all\n# HELP up":  1,
		"sh\necho ' # ' \" # \" \\# $# a#b": 0,
		"yaml\nkind: memory # or sql":       0,
	} {
		if got := commentedCommands("```" + block + "\n```\n"); len(got) != want {
			t.Errorf("found the comments %q in %q, want %d", got, block, want)
		}
	}
}

// commentedCommands returns the lines of a page that a reader pastes into a shell, and that have a comment.
func commentedCommands(text string) (lines []string) {
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(block[2]) {
			unquoted := shellQuotation.ReplaceAllString(line, "quoted")
			if isCommand(block[1], line) && shellComment.MatchString(unquoted) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func isCommand(language, line string) bool {
	switch language {
	case "", "sh", "bash", "zsh", "shell":
		return true
	case "console":
		return strings.HasPrefix(strings.TrimSpace(line), "$ ")
	}
	return false
}
