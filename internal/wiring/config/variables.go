package config

// Variables returns the names of the environment variables that hold settings or reveal the platform.
func Variables() []string {
	names := []string{envName(configKey), KeyVariable}
	for _, s := range new(Config).settings() {
		names = append(names, s.Env)
	}
	for _, variables := range platforms {
		names = append(names, variables...)
	}
	return names
}
