package config

// Variables returns the names of the environment variables that hold settings.
func Variables() []string {
	names := []string{envName(configKey), KeyVariable}
	for _, s := range new(Config).settings() {
		names = append(names, s.Env)
	}
	return names
}
