package userfile

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const beginInBase64 = "LS0tLS1CRUdJTi" // "-----BEGIN "

var (
	pemMarker       = regexp.MustCompile(`-----(BEGIN|END) [A-Z0-9 ]+-----`)
	escapedLineEnds = strings.NewReplacer(`\r`, "", `\n`, "\n")
)

// IsPEM reports whether text is meant as PEM, even if PEM refuses it.
func IsPEM(text []byte) bool {
	return strings.Contains(string(text), "-----BEGIN ") || strings.HasPrefix(Value(string(text)), beginInBase64)
}

// ReadPEM is ReadText followed by PEM.
func ReadPEM(path string, limit int) ([]byte, error) {
	text, err := ReadText(path, limit)
	if err != nil {
		return nil, err
	}
	if text, err = PEM(text); err != nil {
		return nil, pathError(path, err)
	}
	return text, nil
}

// PEM returns text in a form in which pem.Decode finds every block. It repairs indentation, quotes, and line breaks
// that are missing or written as \n. A block that stays damaged is an error, because pem.Decode would skip it
// silently. A block whose markers are commented out is ignored.
func PEM(text []byte) ([]byte, error) {
	if strings.HasPrefix(Value(string(text)), beginInBase64) {
		return nil, errors.New("the PEM text is encoded in base64, as in a Kubernetes Secret; decode it with base64 -d")
	}
	var clean strings.Builder
	inside := false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimFunc(line, isWrapping)
		if !inside && !strings.HasPrefix(line, "-----") {
			clean.WriteString(line + "\n")
			continue
		}
		line = pemMarker.ReplaceAllString(escapedLineEnds.Replace(line), "\n$0\n")
		for part := range strings.Lines(line) {
			if part = strings.TrimFunc(part, isWrapping); part != "" {
				inside = strings.HasPrefix(part, "-----BEGIN ") || inside && !strings.HasPrefix(part, "-----END ")
				clean.WriteString(part + "\n")
			}
		}
	}
	lines := "\n" + clean.String()
	started := max(strings.Count(lines, "\n-----BEGIN "), strings.Count(lines, "\n-----END "))
	if last := text[bytes.LastIndexByte(text, '\n')+1:]; isCutMarker(string(last)) {
		started++
	}
	intact := 0
	for block, rest := pem.Decode([]byte(lines)); block != nil; block, rest = pem.Decode(rest) {
		intact++
	}
	if intact < started {
		return nil, fmt.Errorf("only %d of %d PEM blocks can be read; copy each block whole, from its BEGIN line to "+
			"its END line", intact, started)
	}
	return []byte(clean.String()), nil
}

// isCutMarker reports whether line is only the start of a BEGIN line. Three dashes are YAML's separator instead.
func isCutMarker(line string) bool {
	return line != "" && line != "---" && strings.HasPrefix("-----BEGIN ", line)
}
