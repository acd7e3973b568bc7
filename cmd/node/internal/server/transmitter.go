package server

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/wiring/config"
	"rescind/token/signing"
)

// receiversOf reads and checks events.receivers-file, and the token files that it names.
func receiversOf(cfg *config.Config) ([]ssf.Receiver, error) {
	list, err := cfg.Receivers()
	if err != nil || len(list) == 0 {
		return nil, err
	}
	if cfg.OAuth.Issuer == "" || cfg.OAuth.KeyFile == "" {
		return nil, errNoIdentity
	}
	if err := ssf.CheckReceivers(list); err != nil {
		return nil, fmt.Errorf("events.receivers-file: %w", err)
	}
	for i, r := range list {
		if r.TokenFile == "" {
			continue
		}
		if _, err := cfg.PushToken(r.Name, r.TokenFile); err != nil {
			return nil, err
		}
		list[i].Token = func() (string, error) { return cfg.PushToken(r.Name, r.TokenFile) }
	}
	return list, nil
}

// transmitter sends security events to receivers. Its log keeps undelivered events on disk.
type transmitter struct {
	*ssf.Transmitter
	log *ssf.DiskLog
}

// startTransmitter returns a transmitter that signs events with the name and the keys of api, or nil if there are no
// receivers.
func startTransmitter(cfg *config.Config, api httpapi.Config, n ssf.Node, log *slog.Logger) (*transmitter, error) {
	receivers, err := receiversOf(cfg)
	if err != nil || len(receivers) == 0 {
		return nil, err
	}
	disk, err := ssf.OpenLog(filepath.Join(cfg.Data.Dir, "outbox"), log)
	if err != nil {
		return nil, err
	}
	t, err := ssf.NewTransmitter(ssf.TransmitterConfig{
		Issuer: api.Name, Signer: api.Signer, Receivers: receivers, Log: disk, Node: n,
		MaxBytes: int64(cfg.Events.QueueBytes), Logger: log,
	})
	if err != nil {
		return nil, errors.Join(err, disk.Close())
	}
	return &transmitter{t, disk}, nil
}

// prepare reads the issuer name and the keys that sign events. A reload can change those, but not the receivers.
func (t *transmitter) prepare(cfg *config.Config) (commit func(), err error) {
	if cfg.OAuth.Issuer == "" || cfg.OAuth.KeyFile == "" {
		return nil, errNoIdentity
	}
	keys, err := signing.Load(cfg.OAuth.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("oauth.key-file: %w", err)
	}
	return func() { t.SetIdentity(cfg.OAuth.Issuer, keys) }, nil
}

var errNoIdentity = errors.New("events.receivers-file: set oauth.issuer and oauth.key-file too; they are needed to " +
	"sign events")

// close stops the transmitter before its log.
func (t *transmitter) close() error {
	t.Transmitter.Close()
	return t.log.Close()
}
