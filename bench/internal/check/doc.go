// Package check measures what it costs to check a token, beside the alternatives.
//
//   - bench check ([RunCheck]) times lookups in the revocation set, in Bloom filters and in maps.
//   - bench memory ([RunMemory]) measures the heap that the same sets take.
//   - bench verify ([RunVerify]) times token verification beside golang-jwt, and /v1/check and ext_authz beside empty
//     HTTP and gRPC handlers.
package check
