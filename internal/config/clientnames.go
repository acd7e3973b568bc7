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
					return errors.New("uri:, dns: or cn: followed by a name without commas, such as uri:spiffe://example/ops " +
						"or cn:alice, as a list or comma-separated")
				}
			}
			c.Admin.ClientNames = names
			return nil
		},
		show: func(c *Config) any { return c.Admin.ClientNames },
	}
}
