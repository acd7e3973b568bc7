// Package signing holds an issuer's signing keys. They are kept in a file that nodes
// share, kept in a KMS, or generated at startup.
//
// [Generate] makes keys, [KeySet.Save] writes their file, and [Load] reads it. [New] takes the keys of a KMS. Pass the
// [KeySet] to [rescind/token/issuer] as Config.Keys, and publish [KeySet.JWKS] for other services.
//
// Rotating them logs nobody out. A key is published before it is used to sign, and stays
// valid for as long as its tokens can live; see [Rotation]. The clock determines which
// key signs, so that nodes with the same keys change over at the same moment.
//
// Signatures are ES256 by default; see [Algorithms]. They are deterministic for local keys (RFC 6979, as RFC 8725
// section 3.2 recommends).
package signing
