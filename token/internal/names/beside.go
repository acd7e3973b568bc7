package names

import "rescind"

// Beside returns the issuer name of the records of one kind that accompany the revocations of issuer. A separate name
// lets a node count such records, and skip their lookups while there are none.
func Beside(issuer, kind string) string {
	return "urn:rescind:" + kind + ":" + Derived(issuer)[len(rescind.DerivedIDPrefix):]
}
