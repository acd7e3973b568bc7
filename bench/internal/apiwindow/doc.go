// Package apiwindow measures how long a stolen token outlives its logout at an HTTP API.
//
// It plays a thief who has copied a token. One [Trial] sees the token pass at every replica, logs it out at one, and
// sends it to all of them until each refuses it. The window runs from the logout's request to the last replica's first
// refusal, on this process's clock. Behind a load balancer, a refusal proves nothing about the other replicas, so the
// window ends at the last acceptance.
//
// A named URL may be several workers too. The first trial looks for them over many connections, and so does every
// fourth while no token has outlived its logout. Once a URL has accepted a token after refusing it, it needs as many
// refusals in a row as a balancer does.
//
// A [Thief] makes trials on a schedule, and [Thief.Show] reports them. The file verdict.go decides what they mean.
// The files comeback.go and spanning.go have the attempts that follow those trials.
//
// # Resolution and load
//
// Only the slowest replica decides the window. So the thief checks just one replica that still accepts the token every
// millisecond, and the others together half as often. When that replica refuses, the thief checks the others at once,
// and goes on with the next. The window's error is thus one pause plus the round trips, whatever the number of
// replicas, and one trial makes at most about 2,000 checks a second. A check takes several requests if parts of a
// login pass on their own; see [apiclient.Client.AskEveryWay].
package apiwindow
