//go:build never

package diskstore

// Pebble's dependencies ask for a version of genproto that still holds the packages which gRPC
// now takes from a module of their own, and go mod tidy finds them twice in an embedder's module.
// This import, which is never built, keeps a later version in our go.mod. See .ci/software/consumers.
import _ "google.golang.org/genproto/protobuf/ptype"
