package simapi

import "slices"

// Op names an operation of the API, and what faults and counters are kept by.
type Op string

// Operations that change the world. The answer is TaskAnswer.
const (
	OpClone          Op = "clone"
	OpConfigure      Op = "configure"
	OpPowerOn        Op = "power_on"
	OpPowerOff       Op = "power_off"
	OpShutdown       Op = "shutdown"
	OpReset          Op = "reset"
	OpDelete         Op = "delete"
	OpResize         Op = "resize"
	OpSnapshot       Op = "snapshot"
	OpRevert         Op = "revert"
	OpDeleteSnapshot Op = "delete_snapshot"
	OpAttach         Op = "attach"
	OpDetach         Op = "detach"
	OpCreateVolume   Op = "create_volume"
	OpDeleteVolume   Op = "delete_volume"
	OpGrowVolume     Op = "grow_volume"
	OpOpenConsole    Op = "open_console"
	OpCloseConsole   Op = "close_console"
	OpImportImage    Op = "import_image"
	OpMark           Op = "mark"   // changes the marker and nothing else
	OpUnmark         Op = "unmark" // takes it off
	OpPause          Op = "pause"
	OpSuspend        Op = "suspend"
	OpResume         Op = "resume" // of a paused or a suspended machine

	OpMigrate        Op = "migrate"
	OpAbortMigration Op = "abort_migration"
)

// Operations that only read, and the sessions.
const (
	OpGet     Op = "get"
	OpList    Op = "list"
	OpFind    Op = "find"
	OpVolumes Op = "volumes" // of one owner

	OpAllVolumes Op = "all_volumes" // of every owner
	OpTask       Op = "task"
	OpCluster    Op = "cluster"
	OpStats      Op = "stats"
	OpLogin      Op = "login"
	OpLogout     Op = "logout"
	// OpViewConsole is the connection of an open console: it is answered when the console
	// has ended, and its own end ends the console, whoever of the two died.
	OpViewConsole Op = "view_console"

	OpCheckMigration Op = "check_migration"
)

var (
	mutating = []Op{OpClone, OpConfigure, OpPowerOn, OpPowerOff, OpShutdown, OpReset, OpDelete, OpResize, OpSnapshot,
		OpRevert, OpDeleteSnapshot, OpAttach, OpDetach, OpCreateVolume, OpDeleteVolume, OpGrowVolume, OpOpenConsole, OpCloseConsole,
		OpImportImage, OpMark, OpUnmark, OpPause, OpSuspend, OpResume, OpMigrate, OpAbortMigration,
		OpRetire, OpWriteDisk, OpCloneDisk, OpAddNIC, OpRemoveNIC, OpSetISO, OpCopyVolume, OpBeginExport, OpEndExport, OpWriteVolume,
		OpCopyToPool, OpSetHA}
	reading = []Op{OpGet, OpList, OpFind, OpVolumes, OpTask, OpCluster, OpStats, OpLogin, OpLogout, OpViewConsole, OpCheckMigration, OpReadDisk, OpGPUs,
		OpPlaceVolume, OpReadExport, OpReadVolume, OpAllVolumes}
)

// Ops lists every operation, those that change the world first.
func Ops() []Op { return slices.Concat(mutating, reading) }

// Mutating reports whether the operation changes the world.
func (o Op) Mutating() bool { return slices.Contains(mutating, o) }

// Known reports whether there is such an operation.
func (o Op) Known() bool { return o.Mutating() || slices.Contains(reading, o) }
