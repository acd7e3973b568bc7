package jwe

import (
	"maps"
	"slices"
	"strings"
)

const algDir = "dir"

// keyKind is the type of key that a key management algorithm needs.
type keyKind int

const (
	sharedKey keyKind = iota
	rsaKey
	ecKey
)

// algorithm describes a value of alg (RFC 7518 section 4.1).
type algorithm struct {
	kind     keyKind
	keyBytes int  // of a shared key; 0 for dir, whose key is the content key
	wraps    bool // the token carries an encrypted content key
}

// algorithms are the supported values of alg. RSA1_5 is left out because of its padding oracle, and PBES2 because the
// sender chooses its cost.
var algorithms = map[string]algorithm{
	algDir:           {kind: sharedKey},
	"A128KW":         {sharedKey, 16, true},
	"A192KW":         {sharedKey, 24, true},
	"A256KW":         {sharedKey, 32, true},
	"A128GCMKW":      {sharedKey, 16, true},
	"A192GCMKW":      {sharedKey, 24, true},
	"A256GCMKW":      {sharedKey, 32, true},
	"RSA-OAEP":       {kind: rsaKey, wraps: true},
	"RSA-OAEP-256":   {kind: rsaKey, wraps: true},
	"ECDH-ES":        {kind: ecKey},
	"ECDH-ES+A128KW": {kind: ecKey, wraps: true},
	"ECDH-ES+A192KW": {kind: ecKey, wraps: true},
	"ECDH-ES+A256KW": {kind: ecKey, wraps: true},
}

// encryption describes a value of enc by its lengths in bytes (RFC 7518 sections 5.2 and 5.3).
type encryption struct{ key, iv, tag int }

var encryptions = map[string]encryption{
	"A128GCM":       {16, 12, 16},
	"A192GCM":       {24, 12, 16},
	"A256GCM":       {32, 12, 16},
	"A128CBC-HS256": {32, 16, 16},
	"A192CBC-HS384": {48, 16, 24},
	"A256CBC-HS512": {64, 16, 32},
}

func namesOf[T any](table map[string]T) string {
	return strings.Join(slices.Sorted(maps.Keys(table)), ", ")
}
