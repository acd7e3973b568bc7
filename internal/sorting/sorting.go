// Package sorting sorts slices of structs as package slices does, with less machine code.
//
// The compiler emits a copy of slices.SortFunc for each struct type, and each copy adds about 30 kB to a program. The
// functions here share the one copy in package sort, at the price of a few small allocations for each call. Use them
// for short lists in code that rescind/guard/sqlguard links. Slices of pointers, strings and numbers need no such care.
package sorting

import "sort"

// Func sorts list as slices.SortFunc does.
func Func[E any](list []E, compare func(a, b E) int) {
	sort.Slice(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}

// StableFunc sorts list as slices.SortStableFunc does.
func StableFunc[E any](list []E, compare func(a, b E) int) {
	sort.SliceStable(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}
