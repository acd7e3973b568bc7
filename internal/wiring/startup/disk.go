//go:build !rescind_nodisk

package startup

// linksDiskStore reports whether the program links the storage engine of data directories.
const linksDiskStore = true
