package main

import "rescind/guard/followguard"

// This file stands apart, so that main.go also builds in a release without package followguard.
func init() { imports["followguard"] = followguard.Open }
