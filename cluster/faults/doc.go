// Package faults is empty. The tests of members under real faults are in the directory e2e/members.
//
// This package is not for applications, which use [rescind/guard]. Its released API keeps working, but does not grow.
package faults
