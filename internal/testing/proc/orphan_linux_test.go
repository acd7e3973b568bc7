package proc

import (
	"flag"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

var abandon = flag.Bool("abandon", false, "start a program, and exit without stopping it")

func TestAProgramEndsWithTheTestBinary(t *testing.T) {
	if *abandon {
		program := exec.Command("sleep", "120")
		program.Stdout = os.Stdout
		if _, err := Start("sleep", program); err != nil {
			t.Fatal(err)
		}
		panic("abandoned") // So does a timeout.
	}

	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	binary := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-abandon")
	binary.Stdout = writer
	binary.Stderr = writer
	_ = binary.Run() // The output shows how it ended.
	writer.Close()

	// The output ends when the program, its last writer, has ended.
	if err := reader.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if out, err := io.ReadAll(reader); err != nil || !strings.Contains(string(out), "panic: abandoned") {
		t.Errorf("got %v, want the end of the output after a panic:\n%s", err, out)
	}
}
