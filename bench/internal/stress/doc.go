// Package stress has bench load ([RunLoad]), which sends a mix of checks, logins, refreshes and logouts, and checks
// every response against the logouts so far. It loads nodes, or an API that package apiclient can call. It fails if a
// guarantee is broken.
package stress
