// Package opencore gives the engine a constructor of package gossip that is not part of that package's API.
//
// gossip.New chooses among all kinds of membership, so a program that calls it links the quorum of named members and
// the count of replicas in memory, about 400 kB. A program with only rescind/guard/sqlguard can use neither.
package opencore

// New is like gossip.New, for a Config without Members and Memory, and has that function's type. This package cannot
// name the type, because package gossip imports it. Package gossip sets New when it is initialised, and nothing
// changes New afterwards.
var New any
