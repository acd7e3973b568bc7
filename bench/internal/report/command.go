package report

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// redact returns a flag's value as it may be recorded.
func (r *Result) redact(flag, value string) string {
	if r.Redact == nil {
		return value
	}
	return r.Redact(flag, value)
}

// commandLine returns the command and its arguments, without secrets. The flags must have parsed the arguments.
func (r *Result) commandLine(args []string) string {
	words := []string{r.Program, r.Name}
	awaitsValue := "" // The next argument is the value of this flag.
	for _, arg := range args {
		dashed, value, hasValue := strings.Cut(arg, "=")
		name := strings.TrimLeft(dashed, "-")
		switch {
		case awaitsValue != "":
			arg = quoteForShell(r.redact(awaitsValue, arg))
			awaitsValue = ""
		case hasValue:
			arg = dashed + "=" + quoteForShell(r.redact(name, value))
		case takesValue(r.flags.Lookup(name)):
			awaitsValue = name
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}

func takesValue(f *flag.Flag) bool {
	if f == nil {
		return false
	}
	value, canTell := f.Value.(interface{ IsBoolFlag() bool })
	return !canTell || !value.IsBoolFlag()
}

func quoteForShell(word string) string {
	if !strings.ContainsAny(word, " \t\n\"'&;|<>(){}$?*") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

var (
	// longFlag matches the start of an argument that is meant as a flag, and captures its name.
	longFlag = regexp.MustCompile(`^--([a-z-]+)(=|$)`)

	// quotedValue matches a value that an error of package flag quotes.
	quotedValue = regexp.MustCompile(` "(\\.|[^"\\])*"`)
)

// parseFlags parses the arguments. Package flag prints what it cannot read. After a mistake with quotes, that may be a
// part of a secret, so a command with secrets words those errors itself.
func (r *Result) parseFlags(args []string) error {
	if r.Redact == nil {
		return r.flags.Parse(args)
	}
	output := r.flags.Output()
	r.flags.SetOutput(io.Discard)
	err := r.flags.Parse(args)
	r.flags.SetOutput(output)

	switch {
	case err == nil:
		return nil
	case errors.Is(err, flag.ErrHelp):
		r.flags.Usage()
		return err
	case strings.HasPrefix(err.Error(), "invalid "), strings.HasPrefix(err.Error(), "flag needs an argument"):
		return errors.New(quotedValue.ReplaceAllString(err.Error(), ""))
	case strings.HasPrefix(err.Error(), "bad flag syntax"):
		return r.strayArgumentError(args)
	}

	position := len(args) - r.flags.NArg()
	if match := longFlag.FindStringSubmatch(args[position-1]); match != nil {
		return fmt.Errorf("the flag --%s is not defined; -h lists the flags", match[1])
	}
	return fmt.Errorf("argument %d is an unknown flag; put each value with blanks in quotes, or see -h", position)
}

// strayArgumentError describes the first argument that is no flag. A command with secrets does not quote it, because it
// may be the rest of a value without quotes.
func (r *Result) strayArgumentError(args []string) error {
	const switchOff = "to switch a flag off, write --name=false"
	if r.Redact == nil {
		return fmt.Errorf("unexpected argument %q; put a value with blanks in quotes, and %s",
			r.flags.Arg(0), switchOff)
	}

	parsed := args[:len(args)-r.flags.NArg()]
	advice := "put each value with blanks in quotes"
	for _, arg := range slices.Backward(parsed) {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if f := r.flags.Lookup(name); takesValue(f) {
			advice += ", also that of --" + name
			break
		}
	}
	return fmt.Errorf("unexpected argument number %d; %s; %s", len(parsed)+1, advice, switchOff)
}

// IsGiven reports whether the command line has one of the flags. Call it after Parse.
func (r *Result) IsGiven(names ...string) (isGiven bool) {
	r.flags.Visit(func(f *flag.Flag) { isGiven = isGiven || slices.Contains(names, f.Name) })
	return isGiven
}

// IsQuick reports whether --quick is on. Call it after Parse.
func (r *Result) IsQuick() bool { return r.quick }
