package guard_test

import (
	"bytes"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/token"
)

func TestAWronglyFormattedIDIsAnError(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx := t.Context()
		mapClaims := claims{"sub": 1234567.0, "round": 1e6}
		wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": 1234567, "sid": "phone"}))), nil)
		wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": 7, "sid": "{7 false}"}))), nil) // It excuses only such sessions.

		for id, cause := range map[string]string{
			fmt.Sprint(mapClaims["sub"]):                     "float64",
			fmt.Sprint(mapClaims["round"]):                   "float64",
			fmt.Sprintf("%f", mapClaims["sub"]):              "float64",
			fmt.Sprintf("%E", mapClaims["sub"]):              "float64",
			fmt.Sprintf("%d", mapClaims["sub"]):              "verb",
			fmt.Sprint(mapClaims["missing"]):                 "missing value",
			fmt.Sprint(-1001234567.0):                        "float64",
			"0xc000012345":                                   "pointer",
			fmt.Sprint(sql.NullInt64{Int64: 7, Valid: true}): "sql.Null",
			fmt.Sprint([]byte("42")):                         "bytes",
			"42\n":                                           "line break",
			`"7"`:                                            "raw JSON",
		} {
			wantText(t, g.LogoutUser(ctx, id), cause)
			wantText(t, g.Suspend(ctx, id), cause)
			wantText(t, g.Reinstate(ctx, id), cause)
		}
		wantText(t, g.LogoutSession(ctx, fmt.Sprint(mapClaims["sub"])), "float64")
	})
}

func TestATextualIDStaysAUser(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		for _, user := range []string{
			"12e45678", "1e5", "1.5", "10.0.0.1", "1.e", "1e+", "ade+1@example.com", "1000000", "[bot]", `"`,
			"0x71c7656ec7ab88b098defb751b7401b5f6d8976f", "{8f14e45f-ceea-467f-9575-6f2a2e6f1d3b}",
		} {
			raw := mint(claims{"sub": user})
			wantErr(t, g.LogoutUser(t.Context(), user), nil)
			wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
		}
	})
}

func TestAHexadecimalIDIsRealUnlessTokensSpeakAgainstIt(t *testing.T) {
	const id = "0x1a2b3c4d5e"
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx := t.Context()
		wantErr(t, g.LogoutUser(ctx, id), nil)
		wantErr(t, g.LogoutSession(ctx, id), nil)

		must(g.Check(ctx, mint(claims{"sub": "0x2f", "sid": "phone"})))
		wantText(t, g.LogoutSession(ctx, id), "pointer")
		wantErr(t, g.Suspend(ctx, id), nil)
		wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": id}))), token.ErrSuspended)
	})
}

func TestTokensThatHaveAWronglyFormattedUserCanBeLoggedOut(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		raw := mint(claims{"sub": "1.234567e+06"})
		wantErr(t, errOf(g.Check(t.Context(), raw)), nil)
		if !strings.Contains(log.String(), "printed as a float64") {
			t.Errorf("the log has no warning: %s", log)
		}

		wantErr(t, g.LogoutUser(t.Context(), "1.234567e+06"), nil)
		wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
	})
}
