// Package load is `make bench`: it starts a simulated hypervisor and hcpd as processes
// of their own, drives them over loopback, and prints rates and costs beside the
// machine's own limits of the same run. No test asserts a time: what a call costs in
// flushes, commits and memory is the same on every machine, and that is what tests hold.
//
// Start reading at TestBench.
package load
