package strict

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
)

// Diagnose says why ReadObject refuses raw, and names the member at fault if there is one. The name comes from raw,
// so it is for operators and not for the sender.
func Diagnose(raw []byte, maxDepth int, known []string) (member, problem string) {
	if tooDeep(raw, maxDepth) {
		return "", fmt.Sprintf("JSON that is nested more than %d levels deep", maxDepth)
	}
	var members map[string]jsontext.Value
	err := json.Unmarshal(raw, &members)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		member = fmt.Sprintf("%.80s", syntax.JSONPointer.LastToken())
		if errors.Is(err, jsontext.ErrDuplicateName) {
			return member, "the name occurs twice"
		}
		return member, fmt.Sprintf("invalid JSON or UTF-8 at byte %d", syntax.ByteOffset)
	}
	for name := range members {
		if CaseVariant(name, known) {
			return name, "a standard name in another letter case"
		}
	}
	return "", "JSON that is not an object"
}

// DiagnoseClaims is Diagnose for ReadClaims.
func DiagnoseClaims(raw []byte, maxDepth int, registered []string) (member, problem string) {
	err := ReadClaims(raw, maxDepth, registered, func(_ string, dec *jsontext.Decoder) error { return Skip(dec) })
	if spelling, ok := errors.AsType[*spellingError](err); ok {
		return spelling.name, spelling.problem
	}
	return Diagnose(raw, maxDepth, nil)
}
