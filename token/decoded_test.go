package token

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"sync"
	"testing"

	"github.com/golang-jwt/jwt/v5"
)

type embeddedRoles struct {
	Roles []string `json:"roles"`
}

type actorClaim struct {
	Name  string      `json:"name"`
	Actor *actorClaim `json:"act"`
}

// hiddenClaim decodes itself into a field that reflection cannot set.
type hiddenClaim struct{ roles []string }

func (h *hiddenClaim) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &h.roles) }

type rolesAs[T any] struct {
	Roles T `json:"roles"`
}

func TestCallersDoNotShareClaims(t *testing.T) {
	type rich struct {
		jwt.RegisteredClaims
		embeddedRoles
		Actor *actorClaim      `json:"act"`
		Teams []map[string]any `json:"teams"`
		Empty []int            `json:"empty"`
		Null  any              `json:"null"`
	}
	checkOwnClaims(t, true, func(c rich) {
		c.Audience[0], c.Roles[0], c.Actor.Actor.Name, c.Teams[0]["ids"].([]any)[0] = "x", "x", "x", "x"
		*c.ExpiresAt = jwt.NumericDate{}
	})
	checkOwnClaims(t, true, func(c *rich) { c.Subject, c.Roles[0] = "x", "x" })
	checkOwnClaims(t, true, func(c jwt.MapClaims) { c["sub"], c["teams"].([]any)[0].(map[string]any)["ids"] = 1, 1 })
	checkOwnClaims(t, true, func(c any) { clear(c.(map[string]any)) })
	checkOwnClaims(t, true, func(c rolesAs[any]) { clear(c.Roles.([]any)) })
	checkOwnClaims(t, false, func(c rolesAs[hiddenClaim]) { clear(c.Roles.roles) })
	checkOwnClaims(t, false, func(c rolesAs[[1]*string]) { *c.Roles[0] = "x" })
	checkOwnClaims(t, false, func(c map[string]jsontext.Value) { clear(c["sub"]) })
}

// checkOwnClaims lets concurrent callers change their claims. wantKept says whether the cache should keep a C.
func checkOwnClaims[C any](t *testing.T, wantKept bool, change func(C)) {
	v := newVerifier(t, nil, nil, hsIssuer())
	text := payload(`"roles":["a"],"act":{"act":{"name":"b"}},"teams":[{"ids":[1]}],"empty":[],"null":null`)
	raw := signHS(hsHeader, text)
	var want C
	if err := json.Unmarshal([]byte(text), &want); err != nil {
		t.Fatal(err)
	}
	var callers sync.WaitGroup
	for range 3 {
		callers.Go(func() {
			for range 3 {
				got := must(claimsAs[C](must(v.Verify(raw))))
				if !reflect.DeepEqual(got, want) {
					t.Errorf("got %#v, want %#v", got, want)
				}
				change(got)
			}
		})
	}
	callers.Wait()
	if kept := v.cache.Get().get(raw).decoded.Load() != nil; kept != wantKept {
		t.Errorf("%T: kept is %t", want, kept)
	}
	if other := must(claimsAs[embeddedRoles](must(v.Verify(raw)))); other.Roles[0] != "a" {
		t.Errorf("after %T, another type gets %v", want, other)
	}
	if v.cache.Get().drop(raw); v.Report().CacheStats().Bytes != 0 {
		t.Errorf("%T: the empty cache counts %d bytes", want, v.Report().CacheStats().Bytes)
	}
}

func TestDecodedClaimsStayWithinCacheBytes(t *testing.T) {
	const bound = 4 << 20
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.CacheBytes = bound }, hsIssuer())
	before := heapBytes()
	for i := range 150 {
		raw := largeToken(i, `"a":[`, fmt.Sprintf(`{"b":"%060d"},`, i), `0]`)
		must(claimsAs[jwt.MapClaims](must(v.Verify(raw))))
	}
	if used, st := heapBytes()-before, v.Report().CacheStats(); used > bound || st.Bytes > bound {
		t.Errorf("%d tokens take %d bytes, and count as %d", st.Tokens, used, st.Bytes)
	}
}

func TestDatesDecodeAsInGolangJWT(t *testing.T) {
	for _, date := range []string{"0", "1700000000", "1.5", "-1", "1e9", `"17"`, "9007199254740993", "null", "true"} {
		var got, want struct {
			Pointer *jwt.NumericDate
			Value   jwt.NumericDate
		}
		v := Verified{claims: fmt.Appendf(nil, `{"Pointer":%s,"Value":%[1]s}`, date)}
		err, wantErr := v.Decode(&got), json.Unmarshal(v.claims, &want)
		if (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v and %v, want %v and %v", date, got, err, want, wantErr)
		}
	}
}

func TestKnownTokenCostsARequestThreeAllocations(t *testing.T) {
	type user struct {
		Name string `json:"sub"`
	}
	protect := Middleware(newVerifier(t, nil, nil, hsIssuer()))
	handler := protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got := must(ClaimsFrom[user](r.Context())); got.Name != "alice" {
			t.Errorf("got the user %q, want alice", got.Name)
		}
	}))

	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Authorization", "Bearer "+signHS(hsHeader, payload("")))
	if allocs := testing.AllocsPerRun(100, func() { handler.ServeHTTP(w, r) }); allocs != 3 || w.Code != http.StatusOK {
		t.Errorf("got %v allocations and status %d, want the token, the context and the request, and 200", allocs, w.Code)
	}
}
