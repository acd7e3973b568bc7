// Package rawsocket reads and writes sockets with less overhead than package net, where the system allows it.
//
// A replica mostly sleeps, and wakes for one message at a time. Two costs then dominate on Linux:
//
//   - Every ordinary system call wakes the Go runtime's monitor thread, which then polls for a while. A call on a
//     non-blocking socket needs no monitor, so [Reader] and [Stream] make raw system calls.
//   - Between two writes, the kernel may run the receiver that the first write woke. [Writer] sends a broadcast in one
//     system call.
//
// These optimizations apply to Linux on amd64 and arm64. Elsewhere, all calls go to package net.
package rawsocket
