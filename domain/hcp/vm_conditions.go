package hcp

// ConditionIOError is the type of the condition of a VM that the hypervisor has paused because its
// storage is full or failing.
const ConditionIOError = "io_error"

// ConditionCrashed is the type of the condition of a VM that is off because it crashed.
const ConditionCrashed = "crashed"

// ConditionGuestPanicked is the type of the condition of a VM that was rebooted lately because its kernel panicked.
const ConditionGuestPanicked = "guest_panicked"

// ReasonPanicsRepeatedly is the reason of ConditionGuestPanicked from the second panic on.
const ReasonPanicsRepeatedly = "repeated"

// ConditionHAError is the type of the condition of a VM that the hypervisor's high availability has given up on.
// It is also the reason of the errors that follow from that.
const ConditionHAError = "ha_error"

// HAErrorRemedy says how an operator ends ConditionHAError.
const HAErrorRemedy = "run hcpctl vm ha disable, correct the cause, start the VM, and enable HA again"
