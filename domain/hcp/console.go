package hcp

// ConsoleID names a console that was asked for, before, while and shortly after
// somebody looks at it.
type ConsoleID string

// KindConsole is the prefix of a ConsoleID.
const KindConsole IDKind = "con"

// ConsoleType is the protocol that a console speaks.
type ConsoleType string

const (
	ConsoleVNC    ConsoleType = "vnc"    // RFB
	ConsoleSerial ConsoleType = "serial" // plain bytes of a serial line
	ConsoleSPICE  ConsoleType = "spice"  // several connections, of which one is the session
	// ConsoleWebMKS is VMware's word for RFB in a WebSocket: asked for, it is a ConsoleVNC.
	ConsoleWebMKS ConsoleType = "webmks"
	ConsoleRDP    ConsoleType = "rdp" // a tunnel to a Hyper-V host's VMConnect listener, for operators
)

// Needs is the capability that a cluster must have for consoles of the type; none
// has those of another one.
func (t ConsoleType) Needs() (c Capability, isKnown bool) {
	c, isKnown = map[ConsoleType]Capability{ConsoleVNC: CapConsole, ConsoleSerial: CapSerialConsole, ConsoleSPICE: CapSPICEConsole, ConsoleRDP: CapRDPConsole}[t]
	return c, isKnown
}

// ConsoleEnd is why somebody does not look at a console any more.
type ConsoleEnd string

const (
	ConsoleLeft      ConsoleEnd = "viewer_left"
	ConsoleLost      ConsoleEnd = "viewer_lost" // it does not answer, or does not take what is sent
	ConsoleReplaced  ConsoleEnd = "replaced"    // the same person connected again
	ConsoleTimeOver  ConsoleEnd = "time_over"
	ConsoleRevoked   ConsoleEnd = "access_revoked"
	ConsoleEnded     ConsoleEnd = "ended" // somebody ended it
	ConsoleVMStopped ConsoleEnd = "vm_stopped"
	ConsoleVMDeleted ConsoleEnd = "vm_deleted"
	ConsoleCut       ConsoleEnd = "provider_closed" // the hypervisor ended it while the VM runs
	ConsoleNotOpened ConsoleEnd = "not_opened"
	ConsoleRefused   ConsoleEnd = "refused" // an RDP client did not name the console's VM
	ConsoleNodeStops ConsoleEnd = "node_stopping"
	ConsoleNodeLost  ConsoleEnd = "node_lost" // the node that carried it died
)

// MayResume reports whether who looked may come back to the same console.
func (e ConsoleEnd) MayResume() bool {
	switch e {
	case ConsoleLost, ConsoleVMStopped, ConsoleCut, ConsoleNotOpened, ConsoleNodeStops, ConsoleNodeLost:
		return true
	}
	return false
}
