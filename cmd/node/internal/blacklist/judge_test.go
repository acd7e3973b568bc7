package blacklist

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"testing"
)

// identifierForms make the n-th identifier of an issuer.
var identifierForms = map[string]func(n int) string{
	"UUID":      func(n int) string { return fmt.Sprintf("%x%s", noise(n)[:4], uuid1[8:]) },
	"hex":       func(n int) string { return fmt.Sprintf("%x", noise(n)[:16]) },
	"base64url": func(n int) string { return base64.RawURLEncoding.EncodeToString(noise(n)[:16]) },
	"number":    func(n int) string { return fmt.Sprint(n*37 + 1) },
}

func noise(n int) []byte {
	sum := sha256.Sum256(fmt.Append(nil, n))
	return sum[:]
}

func TestALongerPrefixFailsItsRowAnywhere(t *testing.T) {
	for form, id := range identifierForms {
		for _, more := range []string{"refresh:", "rt_", "v2-", "eu.web.", "7:", "API/"} {
			for _, odd := range []int{0, 20, lookAhead, 199} {
				var text strings.Builder
				for n := range 200 {
					fmt.Fprintln(&text, "shop:"+map[int]string{odd: more}[n]+id(n))
				}
				rows := rowsOf(t, strings.NewReader(text.String()), Options{StripPrefix: new("shop:"), Scope: "jti"})
				if len(rows) != 200 || !strings.Contains(rows[odd], "!") || strings.Count(fmt.Sprint(rows), "!") != 1 {
					t.Fatalf("%s with %q in line %d: %q", form, more, odd+1, rows)
				}
			}
		}
	}
}

func TestNoRowOfALongPlainListIsDoubted(t *testing.T) {
	for form, id := range identifierForms {
		var text strings.Builder
		for n := range 5000 {
			fmt.Fprintln(&text, "shop:"+id(n))
		}
		for _, row := range rowsOf(t, strings.NewReader(text.String()), Options{StripPrefix: new("shop:"), Scope: "jti"}) {
			if strings.Contains(row, "!") {
				t.Errorf("%s: %s", form, row)
			}
		}
	}
}

func TestALateDoubtfulRowIsSentAndNamed(t *testing.T) {
	for _, odd := range []string{strings.ToUpper(uuid2), fmt.Sprintf("%x", noise(0))} {
		r, err := Open(strings.NewReader(strings.Repeat(uuid1+"\n", 70)+odd), Options{})
		if err != nil {
			t.Fatal(err)
		}
		sent, _ := io.ReadAll(NewUpload(r, func(row Row) { t.Error(row.Err) }))
		if doubts := r.Doubts(); len(doubts) != 1 || !strings.HasPrefix(doubts[0], "line 71: ") ||
			!strings.Contains(string(sent), odd) {
			t.Errorf("%s: %q", odd, doubts)
		}
	}
}
