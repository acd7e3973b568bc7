// Package repository_test checks the repository as a whole: its Go API, its imports, its image and the tests it cites.
package repository_test

// root is the top of the repository. Each test changes to it, because Go's test cache would miss a change of directory
// in TestMain and watch the wrong files.
const root = "../../.."
