package problem

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"rescind"
)

// A description consists of clauses that are separated by semicolons. The first clause says what happened. In an answer
// below 500 it must name no setting, because end users read it. The other clauses say what to do, and mostly address
// the developer.
const clauseSeparator = "; "

// clausesForUsers lists how a later clause begins if it addresses the sender of the request. End users get no other
// later clause, so new advice stays private unless it is listed here.
var clausesForUsers = []string{
	"log in again", "sign in again", "authenticate again", "log out everywhere", "any other valid token was logged out",
}

// DescribeToUser returns the description of err for an application's end user, who must learn nothing about the
// application's settings or servers. withheld reports whether Describe says more, which the developer should then find
// in the log.
func DescribeToUser(err error) (detail string, withheld bool) {
	switch status := Of(err).Status; {
	case errors.Is(err, rescind.ErrStale):
		return "this server is out of touch, and cannot tell whether the token was logged out; try again later", true
	case status == http.StatusServiceUnavailable:
		return "the request cannot be completed right now; try again later", true
	case status >= http.StatusInternalServerError:
		return Unexpected.Detail, true
	}

	_, full := Describe(err)
	clauses := strings.Split(full, clauseSeparator)
	shown := []string{clauses[0]}
	for _, clause := range clauses[1:] {
		beginsClause := func(prefix string) bool { return strings.HasPrefix(clause, prefix) }
		if slices.ContainsFunc(clausesForUsers, beginsClause) {
			shown = append(shown, clause)
		}
	}
	return strings.Join(shown, clauseSeparator), len(shown) < len(clauses)
}

// Advice returns the last clause of the description of err. It holds no text that a client has chosen, and no measured
// value, so it can identify a cause that is logged only once.
func Advice(err error) string {
	_, full := Describe(err)
	clauses := strings.Split(full, clauseSeparator)
	return clauses[len(clauses)-1]
}

// WriteToUser is Write with the description of DescribeToUser, in the body and in the challenge.
func WriteToUser(w http.ResponseWriter, err error, realm string) { Write(w, ForUser(err), realm) }

// ForUser returns err with the description of DescribeToUser, for Describe, Write and Challenge.
func ForUser(err error) error {
	if detail, withheld := DescribeToUser(err); withheld {
		return reworded{error: err, detail: detail}
	}
	return err
}

// reworded is an error with another description for clients. Its kind and its reason stay the same.
type reworded struct {
	error
	detail string
}

func (e reworded) Unwrap() error { return e.error }

// These warnings of a user's own logout name the tokens that may stay valid, or say that a new token may still be
// refused. UserWarning has their wording for end users.
const (
	RefreshTokenMayLive = "Only this token has ended, because it has no session (sid). Its refresh token, if it has " +
		"one, may stay valid. Send that token as refresh_token in the body of the logout, or have the issuer add sid " +
		"to both."
	RefreshTokensLackSession = "No refresh token that this node has seen has a session (sid). If the refresh token of " +
		"this session has none either, it does not end with the session. Send it as refresh_token in the body of the " +
		"logout, or have the issuer add sid to it."
	AccessTokensLive = "Only this refresh token has ended, because it has no session (sid). Its access tokens " +
		"stay valid until they expire. Send the access token too, or have the issuer add sid to both."
	LaterLoginsLive = "This token had already ended, so logins after issued_before stay valid. To end those " +
		"too, log in again and repeat the request."
	OtherAudienceLives = "The request also has a token for another audience. That token stays valid, so log out at its " +
		"own service too."
	LoginTooSoon = "The logout is in effect, and also refuses the tokens that are issued before next_login_at. Log in " +
		"again after that time."
)

// UserWarning returns a receipt's warning in the wording for an end user. It returns "" for a warning that only the
// developer can act on, or that rests on other users' tokens and so may be false for this user.
func UserWarning(warning string) string {
	switch warning {
	case RefreshTokenMayLive:
		return "Only this token has ended. Its refresh token, if it has one, may stay valid."
	case AccessTokensLive:
		return "Only this refresh token has ended. Its access tokens stay valid until they expire."
	case LaterLoginsLive, OtherAudienceLives, LoginTooSoon:
		return warning
	}
	return ""
}
