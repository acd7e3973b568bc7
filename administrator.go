package rescind

import "context"

type administratorKey struct{}

// AsAdministrator returns a context that marks revocations as made by an administrator. A node that has reached its
// revocation limit still accepts such revocations, up to a reserve. Use it only for authenticated administrators,
// never for a request from the holder of a token.
func AsAdministrator(ctx context.Context) context.Context {
	return context.WithValue(ctx, administratorKey{}, true)
}

type callerKey struct{}

// ForCaller returns a context that attributes a node's work to one caller, such as the subject of a token. The node
// uses it to limit each caller's share of common resources, such as the slots for requests that wait for a version.
func ForCaller(ctx context.Context, caller string) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// CallerOf returns the caller that [ForCaller] stored in ctx, or "" if there is none.
func CallerOf(ctx context.Context) string {
	caller, _ := ctx.Value(callerKey{}).(string)
	return caller
}

// ByAdministrator reports whether ctx comes from AsAdministrator.
func ByAdministrator(ctx context.Context) bool {
	by, _ := ctx.Value(administratorKey{}).(bool)
	return by
}
