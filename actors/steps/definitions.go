package steps

import (
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Definitions declares every kind of job.
func Definitions() map[hcp.JobKind]saga.Definition {
	all := []saga.Definition{
		{Kind: hcp.JobCreate, Steps: []saga.Step{
			{Name: "prepare", Do: prepare, Reads: true, Cancellable: true},
			{Name: "create", Do: create, Undo: recordingKeptDisks(remove), Makes: true, Cancellable: true},
			{Name: "configure", Do: withInstaller(configure), Follows: true, Cancellable: true},
			{Name: "start", Do: afterPorts(startIfAsked), Undo: forceOff, Cancellable: true},
			{Name: "verify", Do: verifyMade, Reads: true, Cancellable: true},
		}},
		{Kind: hcp.JobStart, Steps: []saga.Step{
			{Name: "start", Do: start, Cancellable: true},
			{Name: "verify", Do: verifyRunning, Reads: true},
		}},
		{Kind: hcp.JobStop, Steps: []saga.Step{
			{Name: "stop", Do: stop, Cancellable: true},
		}},
		{Kind: hcp.JobReboot, Steps: []saga.Step{
			{Name: "stop", Do: stop, Cancellable: true},
			{Name: "start", Do: start},
			{Name: "verify", Do: verifyRunning, Reads: true},
		}},
		{Kind: hcp.JobDelete, Steps: []saga.Step{
			{Name: "stop", Do: afterBackups(forceOff)},
			{Name: "delete", Do: recordingKeptDisks(deleteMachine), Follows: true},
			{Name: "verify", Do: verifyGone, Reads: true},
			{Name: "volumes", Do: leaveVolumes, Follows: true},
		}},
		{Kind: hcp.JobBin, Steps: []saga.Step{
			{Name: "stop", Do: afterBackups(putOff), Cancellable: true},
		}},
		{Kind: hcp.JobRefresh, Steps: []saga.Step{
			{Name: "read", Do: read, Reads: true, Cancellable: true},
		}},
		{Kind: hcp.JobCleanup, Steps: []saga.Step{
			{Name: "remove", Do: recordingKeptDisks(remove)},
		}},
		{Kind: hcp.JobAdopt, Steps: []saga.Step{
			{Name: "inspect", Do: inspect, Reads: true, Cancellable: true},
			{Name: "mark", Do: mark, Undo: unmarkWhatWeMarked, Cancellable: true},
			{Name: "verify", Do: verifyMarked, Reads: true, Cancellable: true},
		}},
		{Kind: hcp.JobUnmanage, Steps: []saga.Step{
			{Name: "unmark", Do: unmark, Undo: markAgain, Cancellable: true},
			{Name: "verify", Do: verifyUnmarked, Reads: true, Cancellable: true},
		}},
		{Kind: hcp.JobResize, Steps: []saga.Step{
			{Name: "resize", Do: resize, Undo: resizeBack, Cancellable: true},
			{Name: "grow", Do: growDisk, Undo: learnDisk, Cancellable: true},
		}},
		{Kind: hcp.JobSnapshot, Steps: []saga.Step{
			{Name: "snapshot", Do: takeSnapshot, Undo: dropSnapshot, Cancellable: true},
		}},
		{Kind: hcp.JobRevert, Steps: []saga.Step{
			{Name: "revert", Do: afterBackups(revertSnapshot)},
		}},
		{Kind: hcp.JobDeleteSnapshot, Steps: []saga.Step{
			{Name: "delete", Do: deleteSnapshot},
		}},
		{Kind: hcp.JobMigrate, Steps: []saga.Step{
			{Name: "migrate", Do: namingLeftovers(migrate), Undo: namingLeftovers(abortMigration), Cancellable: true}}},
		{Kind: hcp.JobPause, Steps: []saga.Step{{Name: "pause", Do: pauseMachine, Cancellable: true}}},
		{Kind: hcp.JobSuspend, Steps: []saga.Step{{Name: "suspend", Do: suspendMachine, Cancellable: true}}},
		{Kind: hcp.JobResume, Steps: []saga.Step{{Name: "resume", Do: resumeMachine, Cancellable: true}}},
	}
	all = append(all, rebuildJob())
	all = append(all, cloneJobs()...)
	all = append(all, isoJobs()...)
	all = append(all, captureJob(), securityGroupJob(), backupJob(), restoreBackupJob(), restoreInPlaceJob())
	all = append(all, volumeJobs()...)
	all = append(all, migrateDiskJob(), migrateVolumeJob(), setHAJob())
	all = append(all, nicJobs()...)
	all = append(all, moveJobs()...)
	byKind := make(map[hcp.JobKind]saga.Definition, len(all))
	for _, d := range all {
		byKind[d.Kind] = d
	}
	return byKind
}

// verifyRounds bounds how often a verification looks again before it says that
// the provider's "done" was not true: about ten seconds.
const verifyRounds = 12

// pause is how long to wait before looking again: quick at first, then each two seconds.
func pause(round int) time.Duration {
	return min(50*time.Millisecond<<min(round, 10), 2*time.Second)
}

// DefaultStopTimeout is how long a graceful stop may take when the caller names no time.
const DefaultStopTimeout = 60 * time.Second
