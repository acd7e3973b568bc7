// Package strict parses untrusted input and accepts only one spelling of it: JSON objects without duplicate names,
// canonical base64url, and dates that no float has rounded. With a lenient parser, one token would have several
// spellings.
//
// Some libraries write claims in forms that RFC 7519 does not allow but whose meaning is certain, such as a number for
// a user's ID. The claim readers accept those too, and return a tolerable [Flaw]. The caller decides whether the
// token's issuer may use such forms.
package strict
