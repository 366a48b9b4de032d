// Package sim has the commands that control the simulated hypervisor.
package sim
