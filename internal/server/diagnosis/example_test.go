package diagnosis_test

import (
	"context"
	"fmt"
	"log/slog"

	"rescind/cluster"
	"rescind/internal/server/diagnosis"
)

// This is the dashboard's verdict on a node that is shutting down.
func ExampleProblems() {
	node, err := cluster.Open(context.Background(),
		cluster.Config{Name: "api-1", Memory: &cluster.Memory{}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer node.Close()

	fmt.Println(len(diagnosis.Problems(diagnosis.View{Status: node.Status()})), "problems")
	for _, p := range diagnosis.Problems(diagnosis.View{Status: node.Status(), Draining: true}) {
		fmt.Println(p.Name)
	}
	// Output:
	// 0 problems
	// draining
}
