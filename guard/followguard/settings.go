package followguard

import (
	"rescind/follow/follower"
	"rescind/guard/internal/opening"
	"rescind/internal/userfile"
	"rescind/internal/wiring/settingtext"
)

// readSettings returns the follower that environ describes, or an error that lists every problem with the variables.
func readSettings(environ []string) (cfg follower.Config, warnings []string, err error) {
	r := opening.NewReading(environ)
	hasKey := r.Has(settingtext.FollowKey.Key)
	hasKeyFile := r.Has(settingtext.FollowKeyFile.Key)
	if !r.Has(settingtext.Parents.Key) {
		r.Refuse(settingtext.Parents.Key, "set it to the host:port at which the login service has follow.listen")
	}
	switch {
	case hasKey && hasKeyFile:
		r.Refuse(settingtext.FollowKey.Key, "set either this or follow.key-file")
	case !hasKey && !hasKeyFile:
		r.Refuse(settingtext.FollowKey.Key, "set it to the key that 'rescind keys follower --database URL' prints")
	}

	name := settingtext.Shared[string]{Key: "node.name", Default: opening.UniqueName(), Parse: settingtext.AnyText}
	cfg.Name = opening.Take(r, name)
	cfg.Parents = opening.Take(r, settingtext.Parents)
	cfg.Key = opening.Take(r, settingtext.FollowKey)
	keyFile := opening.Take(r, settingtext.FollowKeyFile)
	onStale := opening.Take(r, settingtext.OnStale)
	cfg.RejectStale = onStale == settingtext.RejectStale
	cfg.StrictChecks = onStale == settingtext.StrictChecks
	cfg.MaxStaleness = opening.Take(r, settingtext.MaxStaleness)

	err = r.Err()
	if err == nil && hasKeyFile {
		cfg.Key, err = settingtext.FollowKeyFromFile(userfile.Locate(keyFile, ""))
	}
	return cfg, r.Warnings("followguard"), err
}
