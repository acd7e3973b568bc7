// Package samples runs the Go code that teams paste from the manual, as the pages have it, and cmd/demo.
package samples
