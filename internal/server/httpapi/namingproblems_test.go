package httpapi

import (
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/server/diagnosis"
)

func TestManyIssuersAreSearchedForNamingProblemsLessOften(t *testing.T) {
	for issuers, want := range map[int]int{1: 100, 99: 100, 5000: 2} {
		synctest.Test(t, func(t *testing.T) {
			var cache namingCache
			searches := 0
			find := func() ([]diagnosis.NamingProblem, int) {
				searches++
				return make([]diagnosis.NamingProblem, searches), issuers
			}

			first := new(settings)
			for range 100 {
				cache.get(first, find)
				time.Sleep(time.Second)
			}
			if searches != want {
				t.Errorf("%d issuers are searched %d times in 100 s, want %d", issuers, searches, want)
			}

			cache.get(first, find)
			if got := cache.get(new(settings), find); len(got) != want+2 {
				t.Errorf("a reload of %d issuers gets the result of search %d, want %d", issuers, len(got), want+2)
			}
		})
	}
}
