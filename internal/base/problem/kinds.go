package problem

import (
	"net/http"
	"time"
)

// Kind is a class of failure that a client can recognise without reading the message.
type Kind struct {
	// Name is the last part of the type URI (RFC 9457), which never changes. It is empty for a kind that only OAuth
	// endpoints use.
	Name   string
	Title  string
	Status int

	// Retry is sent as Retry-After; 0 means that trying again does not help.
	Retry time.Duration

	// Bearer is the error code of RFC 6750 section 3.1, for the challenge; empty
	// where there is none.
	Bearer string

	// OAuth is the error code at the OAuth endpoints, from RFC 6749 section 5.2 or RFC 7009. OAuthStatus is the status
	// at those endpoints, and 0 means Status.
	OAuth       string
	OAuthStatus int

	GRPC Code

	// Detail is the explanation for an error that has no message for clients. It is printable ASCII without quotes and
	// backslashes, as RFC 6749 requires.
	Detail string
}

// Code is a gRPC status code, as google.golang.org/grpc/codes numbers them. The type exists so that programs that serve
// only HTTP compile no gRPC.
type Code uint32

// The codes that are answered.
const (
	CodeOK                 Code = 0
	CodeInvalidArgument    Code = 3
	CodeDeadlineExceeded   Code = 4
	CodeNotFound           Code = 5
	CodeAlreadyExists      Code = 6
	CodePermissionDenied   Code = 7
	CodeResourceExhausted  Code = 8
	CodeFailedPrecondition Code = 9
	CodeUnimplemented      Code = 12
	CodeInternal           Code = 13
	CodeUnavailable        Code = 14
	CodeUnauthenticated    Code = 16
)

// Error codes of RFC 6749 and RFC 7009.
const (
	invalidRequest = "invalid_request"
	invalidGrant   = "invalid_grant"
	accessDenied   = "access_denied"
	unavailable    = "temporarily_unavailable"
)

// Faults of the request.
var (
	InvalidField = badRequest("invalid-field", "Invalid field", http.StatusBadRequest)
	Malformed    = badRequest("malformed-body", "Malformed body", http.StatusBadRequest)
	TooLarge     = badRequest("body-too-large", "Body too large", http.StatusRequestEntityTooLarge)
	MediaType    = badRequest("unsupported-media-type", "Unsupported media type", http.StatusUnsupportedMediaType)
	SlowBody     = badRequest("body-timeout", "Request body timeout", http.StatusRequestTimeout)
	Accept       = badRequest("not-acceptable", "Not acceptable", http.StatusNotAcceptable)

	NotFound = Kind{
		Name: "not-found", Title: "Not found", Status: http.StatusNotFound, OAuth: invalidRequest, GRPC: CodeNotFound,
	}
	Method = Kind{
		Name: "method-not-allowed", Title: "Method not allowed", Status: http.StatusMethodNotAllowed,
		OAuth: invalidRequest, GRPC: CodeUnimplemented,
	}
	NotHere = Kind{
		Name: "not-implemented", Title: "Not implemented", Status: http.StatusNotImplemented, OAuth: invalidRequest,
		GRPC: CodeUnimplemented,
	}
	TooMany = Kind{Name: "too-many-requests", Title: "Too many requests", Status: http.StatusTooManyRequests,
		Retry: time.Second, OAuth: unavailable, GRPC: CodeResourceExhausted,
		Detail: "the caller has exceeded its rate limit on this node; retry later"}

	// GrantType is a token request of a kind that is not served.
	GrantType = Kind{Title: "Unsupported grant type", Status: http.StatusBadRequest, OAuth: "unsupported_grant_type",
		GRPC:   CodeUnimplemented,
		Detail: "this endpoint supports only grant_type=refresh_token"}

	// StrictOff is a request for strict mode, which this node is not configured for.
	StrictOff = Kind{Name: "invalid-request", Title: "Invalid request", Status: http.StatusBadRequest,
		OAuth: invalidRequest, GRPC: CodeFailedPrecondition,
		Detail: "strict one-time tokens are not configured; use mode available, or set one-time.strict on the members"}
)

// Faults of the token, or of its lack.
var (
	Token   = badToken("invalid_token", invalidGrant)
	NoToken = badToken("", invalidRequest)

	// Predated is a genuine token that is older than the revocation list. A refresh fails in the same way.
	Predated = Kind{
		Name: "predated", Title: "Log in again", Status: Token.Status, Bearer: Token.Bearer,
		OAuth: invalidGrant, OAuthStatus: http.StatusBadRequest, GRPC: CodeUnauthenticated,
		Detail: "the token was issued before the revocation list was started; log in again",
	}

	// OtherType is a genuine token of a type that is not accepted here.
	OtherType = badToken(Token.Bearer, "unsupported_token_type")

	// Proof is a token that is bound to a key, and was presented without a valid proof of possession (RFC 9449 section
	// 7.1).
	Proof = badToken("invalid_dpop_proof", "invalid_dpop_proof")

	Header = Kind{
		Name: "invalid-request", Title: "Invalid request", Status: http.StatusBadRequest, Bearer: invalidRequest,
		OAuth: invalidRequest, GRPC: CodeUnauthenticated,
	}
	// OtherIssuer is a valid token from an issuer that the route does not accept. RFC 6750 has only one code for
	// insufficient tokens.
	OtherIssuer = insufficient("other-issuer")

	// OtherClaim is a valid token that lacks a claim which the route requires.
	OtherClaim = insufficient("insufficient-claims")

	Scope = Kind{
		Name: "insufficient-scope", Title: "Forbidden", Status: http.StatusForbidden, Bearer: "insufficient_scope",
		OAuth: "invalid_scope", OAuthStatus: http.StatusBadRequest, GRPC: CodePermissionDenied,
	}

	// Target is a request for a token for an audience that its session is not for (RFC 8707).
	Target = Kind{
		Title:       "Forbidden",
		Status:      http.StatusForbidden,
		OAuth:       "invalid_target",
		OAuthStatus: http.StatusBadRequest,
		GRPC:        CodePermissionDenied,
	}

	// Superseded is a login that began before its subject was logged out.
	Superseded = Kind{
		Name:        "superseded",
		Title:       "User logged out after authenticating",
		Status:      http.StatusConflict,
		OAuth:       invalidGrant,
		OAuthStatus: http.StatusBadRequest,
		GRPC:        CodeFailedPrecondition,
	}

	// StreamExists is a second stream for a receiver of security events.
	StreamExists = Kind{
		Name: "stream-exists", Title: "Conflict", Status: http.StatusConflict,
		OAuth: invalidRequest, GRPC: CodeAlreadyExists,
	}

	Consumed = Kind{
		Name: "consumed", Title: "Token already used", Status: http.StatusConflict, OAuth: invalidGrant,
		OAuthStatus: http.StatusBadRequest, GRPC: CodeAlreadyExists,
	}
)

// Who asks is not known here, or may not.
var (
	Admin    = unauthenticated("admin-token-needed", "")
	Receiver = unauthenticated("receiver-token-needed", "")
	Feed     = unauthenticated("feed-token-needed",
		"the feed requires a bearer token derived from a follower key; see docs/server/backends.md#read-the-feed")
	AdminOff = Kind{
		Name: "admin-disabled", Title: "Admin endpoints are disabled",
		Status: http.StatusForbidden, OAuth: accessDenied,
		GRPC: CodePermissionDenied,
	}

	InvalidClient = unauthenticated("client-needed",
		"the client must authenticate, with HTTP Basic or with form parameters")
	OtherClient = Kind{Title: "Issued to another client", Status: http.StatusBadRequest, OAuth: invalidGrant,
		GRPC:   CodePermissionDenied,
		Detail: "the token was issued to another client"}
	CrossSite = Kind{Name: "cross-site", Title: "Forbidden", Status: http.StatusForbidden, OAuth: accessDenied,
		GRPC: CodePermissionDenied}
	LoginNeeded = Kind{Name: "login-needed", Title: "Forbidden", Status: http.StatusForbidden, OAuth: accessDenied,
		GRPC: CodePermissionDenied}
	MayNot = Kind{Name: "client-may-not", Title: "Forbidden", Status: http.StatusForbidden, OAuth: accessDenied,
		GRPC:   CodePermissionDenied,
		Detail: "this client is not allowed to introspect tokens"}
)

// These kinds mean that this node cannot decide or cannot promise at the moment. A full node answers 503 and not 429,
// because the node is at its limit, however rarely the client asks. It asks for the longest wait, since only expiry
// frees capacity.
var (
	CannotKnow = passing("cannot-know", "Token cannot be checked right now", time.Second,
		"the node is not ready to check this token, or has not loaded the issuer's keys yet; retry shortly")
	Stale = passing("stale", "Node may be stale", time.Second,
		"the node may be missing recent revocations: its staleness is unknown or above the limit; retry, or use "+
			"another node")
	Undecided = passing("undecided", "First use could not be determined", time.Second,
		"the node could not determine in time whether this is the token's first use; the token may have been consumed")
	NotConsumed = passing("undecided", "First use could not be determined", time.Second,
		"the store of one-time tokens is unavailable; this request did not consume the token, so retry later")
	Behind = passing("behind", "Node has not reached the requested version", time.Second,
		"the revocation that the request's version refers to has not reached this node yet; retry shortly")
	Busy = passing("busy", "Too many waiting requests", time.Second,
		"the node has reached its limit of waiting requests; retry shortly")
	Full = passing("full", "Revocation limit reached", time.Minute,
		"the node's or the issuer's revocation limit is reached, and revocations are never evicted; wait for some to "+
			"expire, or raise revocations.max (for one issuer, revocations.issuer-share)")
	FullStore = passing("full", "Revocation limit reached", time.Minute,
		"the JetStream stream that stores the revocations is full; the revocation is in effect on the nodes that "+
			"received it, but is not durable. Raise the stream's size limit or wait for revocations to "+
			"expire, then retry")
	FullWithdrawals = passing("full", "Revocation limit reached", time.Minute,
		"8 issuers are already withdrawn, which is a fixed limit; revoke this issuer without withdraw, which rejects "+
			"the tokens it has issued so far, and remove it from tokens.issuers, or wait for a withdrawal to expire")
	NotReady = passing("not-ready", "Node not ready", time.Second,
		"the node has not finished loading and synchronising revocations; retry shortly")
	Closing = passing("closing", "Node is shutting down", time.Second,
		"the node is shutting down; use another node")
	Isolated = passing("isolated", "Node isolated from its peers", 5*time.Second,
		"the node cannot reach any peer and revocations.isolated is refuse; retry, or use another node")
	Pending = passing("pending", "No member is reachable", 5*time.Second,
		"no member answered; this follower has applied the revocation and will forward it later, but loses it if the "+
			"process exits first. It is safe to retry")
	Unstored = passing("unavailable", "Write could not be stored", 5*time.Second,
		"the write was not stored durably, but may already be in effect on some nodes. Send the request again. The "+
			"usual cause is that the database or other store is unavailable. A follower also gives this answer while "+
			"its parent is unreachable, or limits its writes (follow.writes-per-second)")
	NotConfirmed = passing("not-confirmed", "Revocation not confirmed", 5*time.Second,
		"fewer nodes than required have stored the revocation, so it could still be lost; send the request again")
	Timeout = passing("not-accepted-in-time", "Request timed out", time.Second,
		"the node did not finish the request in time, so it may or may not have taken effect; it is safe to retry "+
			"a revocation")
)

// Unconfirmed is a revocation that is in effect, but that fewer nodes than requested have acknowledged. It is not a
// failure over HTTP. In gRPC, the only fitting code is the one that means that the operation may have completed.
var Unconfirmed = Kind{Name: "unconfirmed", Title: "Fewer nodes acknowledged than requested",
	Status: http.StatusAccepted, OAuth: unavailable, OAuthStatus: http.StatusServiceUnavailable,
	GRPC: CodeDeadlineExceeded,
	Detail: "the revocation is stored on the member that accepted it and is propagating, but fewer nodes than " +
		"requested acknowledged it in time; nothing is rolled back"}

// Unexpected is an error without a row. RFC 7009 makes clients retry after a 503.
var Unexpected = Kind{Name: "internal", Title: "Internal error", Status: http.StatusInternalServerError,
	OAuth: unavailable, OAuthStatus: http.StatusServiceUnavailable, GRPC: CodeInternal,
	Detail: "the request could not be handled"}

// Success is the kind of nil.
var Success = Kind{Status: http.StatusOK, GRPC: CodeOK}

func badRequest(name, title string, status int) Kind {
	return Kind{Name: name, Title: title, Status: status, OAuth: invalidRequest, GRPC: CodeInvalidArgument}
}

// badToken returns the kind invalid-token with the given error codes for a challenge and for an OAuth endpoint.
func badToken(bearer, oauth string) Kind {
	return Kind{
		Name: "invalid-token", Title: "Unauthorized", Status: http.StatusUnauthorized, Bearer: bearer,
		OAuth: oauth, OAuthStatus: http.StatusBadRequest, GRPC: CodeUnauthenticated,
	}
}

// insufficient returns the kind for a valid token that a route does not accept.
func insufficient(name string) Kind {
	return Kind{
		Name: name, Title: "Forbidden", Status: http.StatusForbidden, Bearer: "insufficient_scope",
		OAuth: accessDenied, GRPC: CodePermissionDenied,
	}
}

// unauthenticated returns the kind for a caller that lacks credentials of its own.
func unauthenticated(name, detail string) Kind {
	return Kind{
		Name: name, Title: "Unauthorized", Status: http.StatusUnauthorized, OAuth: "invalid_client",
		GRPC: CodeUnauthenticated, Detail: detail,
	}
}

func passing(name, title string, retry time.Duration, detail string) Kind {
	return Kind{
		Name: name, Title: title, Status: http.StatusServiceUnavailable, Retry: retry, OAuth: unavailable,
		GRPC: CodeUnavailable, Detail: detail,
	}
}

// Kinds returns all kinds of problem.
func Kinds() []Kind {
	return []Kind{
		InvalidField, Malformed, TooLarge, MediaType, SlowBody, Accept, NotFound, Method, NotHere, TooMany,
		GrantType, StrictOff,
		Target, StreamExists,
		Token, NoToken, Predated, OtherType, Proof, Header, OtherIssuer, OtherClaim, Scope, Superseded, Consumed,
		Admin, Receiver, Feed, AdminOff, InvalidClient, OtherClient, MayNot, CrossSite, LoginNeeded,
		CannotKnow, Stale, Undecided, Behind, Busy, Full, FullStore, FullWithdrawals, NotReady, Closing, Isolated,
		NotConsumed, Pending, Unstored, NotConfirmed, Timeout, Unconfirmed, Unexpected,
	}
}
