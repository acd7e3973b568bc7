package logout

import (
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/retry"
)

// maxLoginWait is how far ahead the second after a logout's cutoff can begin. A later cutoff belongs to another
// decision, such as a newer suspension, and waiting would not let the user log in.
const maxLoginWait = rescind.MaxClockSkew + 2*time.Second

// awaitNextLogin waits until a token whose iat is rounded down to a second would be dated after cutoff.
func awaitNextLogin(ctx context.Context, cutoff time.Time) error {
	wait := time.Until(cutoff.Truncate(time.Second).Add(time.Second))
	if wait <= 0 || wait > maxLoginWait || retry.Pause(ctx, wait) {
		return nil
	}
	return fmt.Errorf("the change is stored, but a token that is minted now would be refused: %w", context.Cause(ctx))
}
