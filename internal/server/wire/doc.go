// Package wire reads request bodies and writes JSON responses in the same way for all endpoints.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - A request body has at most 80 KiB, has the stated media type and is not compressed.
//   - JSON has no unknown or duplicate members, so two parsers cannot disagree about a request.
//   - An error never quotes a value from the request, which might be a token.
//   - A response is fully encoded before its first byte is sent.
package wire
