package main

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/internal/wiring/settingtext"
	"rescind/token/signing"
)

// choiceFlags has the flags whose value may be one of a few words, and how each spells its words.
var choiceFlags = map[string]func(string) string{
	"ack":          strings.ToLower,
	"for":          strings.ToLower,
	"require-type": strings.ToLower,
	"scope":        strings.ToLower,
	"algorithm":    func(s string) string { return settingtext.Spell(s, signing.Algorithms()) },
}

// ignoreCaseOfChoices lets the choiceFlags of c, and of the commands below it, take their words in any letter case.
func ignoreCaseOfChoices(c *cobra.Command) {
	for name, spell := range choiceFlags {
		if flag := c.Flags().Lookup(name); flag != nil {
			flag.Value = choice{Value: flag.Value, spell: spell}
		}
	}
	for _, below := range c.Commands() {
		ignoreCaseOfChoices(below)
	}
}

type choice struct {
	pflag.Value
	spell func(string) string
}

func (c choice) Set(s string) error { return c.Value.Set(c.spell(s)) }
