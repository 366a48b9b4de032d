// Package vmmetrics keeps recent CPU, memory, disk and network samples of VMs in the memory of the node that owns
// their cluster, and lets any node read them. It calls no hypervisor and writes nothing to the store.
//
// Start with series.go, which turns counters into rates. The provider actor feeds a Recorder, and a Reader asks the
// recorders of all nodes.
package vmmetrics
