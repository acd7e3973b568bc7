package sorting_test

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"rescind/internal/sorting"
)

type entry struct{ key, place int }

func byKey(a, b entry) int { return cmp.Compare(a.key, b.key) }

func TestSortsAsPackageSlicesDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for length := range 100 {
		list := make([]entry, length)
		for i := range list {
			list[i] = entry{key: random.IntN(10), place: i}
		}
		want := slices.SortedStableFunc(slices.Values(list), byKey)

		stable := slices.Clone(list)
		sorting.StableFunc(stable, byKey)
		if !slices.Equal(stable, want) {
			t.Errorf("StableFunc gives %v, want %v", stable, want)
		}

		sorting.Func(list, byKey)
		if slices.CompareFunc(list, want, byKey) != 0 {
			t.Errorf("Func gives %v, want the keys of %v", list, want)
		}
	}
}
