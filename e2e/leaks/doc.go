// Package leaks starts every kind of guard, node and server with planted secrets. It then prints each public type that
// can hold one, in every way that fmt, log/slog, encoding/json and encoding/xml offer, and searches the output.
package leaks
