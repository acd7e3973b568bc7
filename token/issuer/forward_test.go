package issuer

import (
	"reflect"
	"testing"

	"rescind/token/internal/issuing"
)

// The compiler does not notice a new field in the structs that are copied field by field.
func TestCopiedStructsHaveTheSameFields(t *testing.T) {
	for _, pair := range [][2]any{
		{Config{}, issuing.Config{}}, {LoginOptions{}, issuing.LoginOptions{}},
		{RefreshOptions{}, issuing.RefreshOptions{}},
	} {
		if reflect.TypeOf(pair[0]).NumField() != reflect.TypeOf(pair[1]).NumField() {
			t.Errorf("%T and %T have different fields; add the field to both, and copy it", pair[0], pair[1])
		}
	}
}
