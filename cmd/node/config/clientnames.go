package config

import (
	"errors"
	"strings"
)

// clientNames is admin.client-names.
func clientNames() codec {
	return codec{
		store: func(c *Config, v value) error {
			names := listOf(v)
			for _, s := range names {
				kind, name, _ := strings.Cut(s, ":")
				if name == "" || kind != "uri" && kind != "dns" && kind != "cn" {
					return errors.New("uri:, dns: or cn: and a name without commas, " +
						"such as uri:spiffe://example/ops or cn:alice, several as a list or separated by commas")
				}
			}
			c.Admin.ClientNames = names
			return nil
		},
		show: func(c *Config) any { return c.Admin.ClientNames },
	}
}
