// Package apiclient logs users in and out at an HTTP API that flags describe. It knows nothing of Rescind.
//
// A [Description] holds the flags that bench propagation and bench load share. [Description.Open] validates them, and
// returns a [Client]. [Client.Probe] then finds out whether the API behaves as described, before any load begins.
//
// A [Token] is a thief's copy of all that a login has returned. To follow one, read login.go, request.go, variants.go
// and refresh.go.
//
// The client is a guest at an API that somebody else runs:
//
//   - It calls only the URLs that it was given. It uses no proxy, and follows only the redirect that loginpage.go
//     describes.
//   - It reads at most 1 MiB of an answer.
//   - Its errors name the flag and the cause. They quote no password, no token and no answer's body.
package apiclient
