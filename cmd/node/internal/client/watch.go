package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"rescind/internal/base/telemetry"
	"rescind/internal/server/admin"
)

// WatchCommand returns 'rescind watch'.
func WatchCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "watch", Short: "Print revocations and membership changes as they " +
		"happen", Args: onlyAddr}
	flags := addClientFlags(Flags(cmd), adminAddr)
	cmd.RunE = flags.action((*apiClient).watch)
	return cmd
}

// watch prints what happens on a node until ctx or the node ends.
func (c *apiClient) watch(ctx context.Context, e Env) error {
	events, err := c.stream(ctx, http.MethodGet, "/v1/events", nil, "")
	if err != nil {
		return err
	}
	defer events.Close()
	err = c.printEvents(e.Stdout, events)
	if ctx.Err() != nil {
		return nil // The user stopped the command.
	}
	return &ExitError{ExitUnreachable, fmt.Errorf("the node closed the stream: %w", cmp.Or(err, io.EOF))}
}

// printEvents copies the events of a stream: as JSON, one a line, or in words.
func (c *apiClient) printEvents(w io.Writer, stream io.Reader) error {
	lines := bufio.NewScanner(stream)
	for lines.Scan() {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		var v admin.Event
		if err := decodeResponse([]byte(data), &v); err != nil {
			return errors.New("the node sent data that is not an event")
		}
		if c.json {
			fmt.Fprintf(w, "%s\n", sanitizeJSON([]byte(data)))
			continue
		}
		if v.Lost > 0 {
			fmt.Fprintf(w, "%s lost\n", telemetry.Plural(v.Lost, "event"))
		}
		fmt.Fprintln(w, v.At.Local().Format("15:04:05.000"), describeEvent(v))
	}
	return lines.Err()
}

func describeEvent(v admin.Event) string {
	switch {
	case v.Cause != "":
		return "the node has stopped: " + v.Cause
	case v.Member != "":
		return fmt.Sprintf("member %s is %s", v.Member, v.State)
	case v.Here:
		return fmt.Sprintf("%s %s %s, accepted here", cmp.Or(v.Decision, "revoked"), v.Scope, v.Digest)
	default:
		return fmt.Sprintf("%s %s %s", cmp.Or(v.Decision, "revoked"), v.Scope, v.Digest)
	}
}
