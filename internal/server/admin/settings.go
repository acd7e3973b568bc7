package admin

import (
	"encoding/hex"
	"time"

	"rescind/internal/server/diagnosis"
)

// settingsJSON is a diagnosis.Settings as operators read it.
type settingsJSON struct {
	Digest      string    `json:"digest"`
	LoadedAt    time.Time `json:"loaded_at"`
	Failing     []string  `json:"failing"`
	NeedRestart []string  `json:"need_restart"`
}

func newSettings(status func() diagnosis.Settings) *settingsJSON {
	if status == nil {
		return nil
	}
	s := status()
	return &settingsJSON{
		Digest: hex.EncodeToString(s.Digest[:8]), LoadedAt: s.LoadedAt.UTC().Truncate(time.Second),
		Failing: append([]string{}, s.Failing...), NeedRestart: append([]string{}, s.NeedRestart...),
	}
}
