package admin

import (
	"fmt"
	"net/http"
	"strings"

	"rescind/cluster"
	"rescind/internal/base/problem"
	"rescind/internal/server/access"
)

// quorumJSON is a [cluster.Quorum]; null in a cluster whose members are not named.
type quorumJSON struct {
	List    uint64   `json:"list"`
	Names   []string `json:"names"`
	Before  []string `json:"before,omitempty"`
	Size    int      `json:"size"`
	Need    int      `json:"need"`
	Reached int      `json:"reached"`
	Missing []string `json:"missing"`
	IsVoter bool     `json:"whole"`
}

func newQuorum(q *cluster.Quorum) *quorumJSON {
	if q == nil {
		return nil
	}
	return &quorumJSON{
		List: q.List, Names: q.Names, Before: q.Before, Size: q.Size, Need: q.Need, Reached: q.Reached,
		Missing: append([]string{}, q.Missing...), IsVoter: q.Whole,
	}
}

// PostAcceptLoss records an administrator's decision to give up the revocations that existed only in lost data
// directories.
func (e *Endpoints) PostAcceptLoss(w http.ResponseWriter, r *http.Request) error {
	if e.Member == nil {
		problem.NotHere.Write(w, "this node has no configured member list (cluster.members)")
		return nil
	}
	err := e.Member.AcceptLoss(r.Context())
	return e.audit(w, r, err, "accepts the loss of what only lost data directories held", "loss not accepted")
}

// These constants are the path of PostForget, and the parts of that path before and after the member's name.
const (
	MemberPrefix = "/v1/members/"
	ForgetSuffix = "/forget"
	ForgetPath   = MemberPrefix + "{name}" + ForgetSuffix
)

// PostForget removes an unreachable member from this node's list.
func (e *Endpoints) PostForget(w http.ResponseWriter, r *http.Request) error {
	if e.Member == nil {
		problem.NotHere.Write(w, "this node is a follower; send the request to each member instead")
		return nil
	}
	name := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, MemberPrefix), ForgetSuffix)
	if err := e.CheckName(r, "name", name); err != nil {
		return err
	}
	err := e.Member.Forget(r.Context(), name)
	return e.audit(w, r, err, "member removed", "member not removed", "member", fmt.Sprintf("%.255s", name))
}

// audit logs who has requested a change of the members and its result, and answers the request if the change succeeded.
func (e *Endpoints) audit(w http.ResponseWriter, r *http.Request, err error, done, refused string, attrs ...any) error {
	log := e.Log.With("endpoint", r.Pattern, "caller", access.CallerOf(r), "remote", e.Access.Remote(r)).With(attrs...)
	if err != nil {
		log.WarnContext(r.Context(), refused, "error", err)
		return err
	}
	log.WarnContext(r.Context(), done)
	w.WriteHeader(http.StatusNoContent)
	return nil
}
