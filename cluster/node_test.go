package cluster

import (
	"reflect"
	"testing"

	"rescind/internal/engine"
)

// Guards and the HTTP API look for optional methods at run time, so the compiler would not notice a missing one.
func TestNodeForwardsEveryMethod(t *testing.T) {
	for method := range reflect.TypeFor[*engine.Node]().Methods() {
		if _, ok := reflect.TypeFor[*Node]().MethodByName(method.Name); !ok {
			t.Errorf("Node lacks the engine's method %s", method.Name)
		}
	}
}

func TestNodeOfSQLGuardIsANode(t *testing.T) {
	started := new(engine.Node)
	if n, ok := engine.AsPublic(started).(*Node); !ok || n.engine() != started {
		t.Error("a program cannot assert that the node is a *cluster.Node")
	}
}
