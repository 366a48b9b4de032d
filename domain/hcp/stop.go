package hcp

// NoteForcedOff is the note of a graceful stop step that ended with the hypervisor powering the VM off.
const NoteForcedOff = "forced_off"
