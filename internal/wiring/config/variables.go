package config

import "rescind/internal/wiring/settingtext"

// Variables returns the names of the environment variables that hold settings or reveal the platform.
func Variables() []string {
	names := settingtext.Variables()
	for _, variables := range platforms {
		names = append(names, variables...)
	}
	return names
}
