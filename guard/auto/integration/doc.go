// Package integration is empty. The tests of replicas as real processes are in the directory e2e/replicas.
//
// This package is not for applications, which use [rescind/guard]. Its released API keeps working, but does not grow.
package integration
