// Package proxies_test runs each recipe of deploy/recipes in its proxy, in front of a backend and beside a cluster of
// two nodes. A proxy that is not on the PATH is skipped; `.ci/step proxies` installs them.
package proxies_test
