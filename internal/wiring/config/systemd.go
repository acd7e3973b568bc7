package config

import (
	"path/filepath"
	"strings"

	"rescind/internal/base/userfile"
)

// stateDirectory returns the directory that systemd has created for StateDirectory=rescind, or "". A directory with
// another name is ignored, because the node may have inherited the variable from another service.
func stateDirectory(environ []string) string {
	for _, pair := range environ {
		if list, ok := strings.CutPrefix(pair, "STATE_DIRECTORY="); ok {
			for _, dir := range filepath.SplitList(list) {
				if filepath.Base(dir) == "rescind" {
					return dir
				}
			}
		}
	}
	return ""
}

// defaultToStateDirectory makes state the default of data.dir, unless the node has data in releasedDataDir. A unit
// cannot set a default with a variable, because variables override the settings file.
func (r *reading) defaultToStateDirectory(state string) {
	if v := r.values[dataDirKey]; state != "" && !userfile.Exists(releasedDataDir) {
		v.text = state
		r.values[dataDirKey] = v
	}
}

// checkStateDirectory refuses a data.dir from the settings file if that directory holds no data while the directory
// state does. A unit that sets RESCIND_DATA_DIR overrides the file's data.dir. Once that variable is removed, the node
// would start in the configured directory, without its revocations.
func (r *reading) checkStateDirectory(c *Config, state string) {
	holdsData := func(dir string) bool { return userfile.Exists(filepath.Join(dir, "LOCK")) } // Pebble's lock file
	if state != "" && r.values[dataDirKey].file != "" && c.StoresOnDisk() && holdsData(state) && !holdsData(c.Data.Dir) {
		r.refuse(dataDirKey, "this directory holds no revocations, but the service's state directory "+state+
			" does; move the files from there, or remove the setting")
	}
}
