package token

import (
	"io"
	"testing"
	"testing/synctest"

	"rescind"
)

// A list that is served from a file often ends in a newline.
func TestListInWhiteSpace(t *testing.T) {
	for _, around := range [][2]string{{"", "\n"}, {"", "\r\n"}, {"\n ", " \n\n"}, {"\uFEFF", "\r\n"}} {
		synctest.Test(t, func(t *testing.T) {
			s := new(listSite)
			s.serve(listAt, func() string { return around[0] + listToken(nil, nil) + around[1] })
			v := listVerifier(t, s, io.Discard, func(c *TrustedIssuer) { c.StatusLists = []string{listAt} })
			defer v.Close()
			synctest.Wait()
			if _, err := v.Verify(referring(listAt, 0)); err != nil {
				t.Errorf("%q: %v", around, err)
			}
		})
	}
}

func TestListWithADistantExpiryIsFetchedAfterItsTTL(t *testing.T) {
	now := rescind.MillisOf(epoch)
	for years := 1; years < 8000; years += 13 {
		c := listClaims{iat: now, exp: rescind.MillisOf(epoch.AddDate(years, 0, 0))}
		if due := c.schedule(nil, now).due; due != statusTTL {
			t.Fatalf("a list that expires in %d years is due after %v", years, due)
		}
	}
}
