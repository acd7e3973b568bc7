// Package simulate implements bench simulate, which runs in virtual time. The command checks the guarantees of the
// replication protocol in randomized fault simulations. It then computes the propagation delay of clusters of up to
// 10,000 nodes, and of a fleet of followers behind relays.
package simulate
