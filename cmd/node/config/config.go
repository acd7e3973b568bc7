// Package config reads the settings of 'rescind serve'. It forwards to the one declaration of the settings, which
// package guard/auto reads too. docs/reference/configuration.md lists the settings.
package config

import (
	"io"

	"rescind/internal/wiring/config"
)

// These types read and hold the settings. [rescind/internal/wiring/config] documents their fields and methods.
type (
	Loader = config.Loader
	Config = config.Config

	Events  = config.Events
	Follow  = config.Follow
	Issuer  = config.Issuer
	Issuing = config.Issuing
	NATS    = config.NATS
	OneTime = config.OneTime
	Store   = config.Store
)

// These types describe the settings, and what is wrong with their values. [rescind/internal/wiring/config] documents
// their fields and methods.
type (
	Setting = config.Setting
	Field   = config.Field
	Error   = config.Error
	Problem = config.Problem
)

// Settings returns every setting in the order in which people should read them.
func Settings() []Setting { return config.Settings() }

// WriteUsage writes the help of a command that takes every setting as a flag.
func WriteUsage(w io.Writer, command string) error { return config.WriteUsage(w, command) }

// Nearest returns the candidate that key was probably meant to be, or "".
func Nearest(key string, candidates []string) string { return config.Nearest(key, candidates) }

// IgnoredVariables returns a warning for each variable that a byte-order mark keeps from being a setting.
func IgnoredVariables(environ []string) []string { return config.IgnoredVariables(environ) }
