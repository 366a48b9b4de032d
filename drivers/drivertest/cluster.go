package drivertest

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// clusterRules describe a driver under production conditions.
var clusterRules = []rule{
	{"InstallationIsWrittenBesideTheMarker", (*suite).installation},
	{"ADeadHostIsALocalFault", (*suite).deadHostIsLocal},
	{"AnUnrelatedOfflineStorageStopsNothing", (*suite).unrelatedStorage},
	{"AHostInMaintenanceIsNotChosen", (*suite).hostInMaintenance},
	{"AHostRebootChangesItsBoot", (*suite).hostReboot},
	{"AnIOErrorIsReportedAndResumed", (*suite).ioError},
	{"APeerProbeChangesNothingAndLeavesNoSession", (*suite).peerProbe},
	{"AProbeThatReachesNoHostIsANetworkFault", (*suite).unreachableProbe},
	{"ACordonedHostIsNotChosen", (*suite).prepareAvoidsCordons},
	{"MigrationKeepsThePowerStateAndVolumes", (*suite).migrateThereAndBack},
	{"MigrationThatIsAbortedLeavesOneVM", (*suite).abortMigration},
	{"MigrationTakesBorrowedVolumesAndLeavesLentOnes", (*suite).migrateBorrowed},
	{"VolumeOfALostVMIsAttachedAgainOrMissing", (*suite).borrowAfterLoss},
	{"CopyOfAVolumeHasItsContent", (*suite).copyContent},
	{"InterruptedCopyOfAVolumeIsRepeatedOrDeleted", (*suite).copyInterrupted},
	{"BootDiskOfARunningVMMigratesToAnotherPool", (*suite).migrateDiskLive},
	{"BootDiskKeepsItsContentInAnotherPool", (*suite).migrateDiskContent},
	{"VolumeKeepsItsContentInAnotherPool", (*suite).migrateVolume},
	{"HAIsSetWithoutChangingThePower", (*suite).setHA},
	{"RetiredVMDoesNotStart", (*suite).retire},
	{"WrittenDisksAreReadBack", (*suite).disksKeepTheirBytes},
	{"ExportHasTheContentOfItsInstant", (*suite).exportContent},
	{"ExportIsInvisibleAndTemporary", (*suite).exportLifecycle},
	{"DetachedVolumeIsWrittenAndReadBack", (*suite).transferVolume},
	{"ClonedDisksOutliveTheirSource", (*suite).cloneDisks},
	{"NICIsAddedAndRemoved", (*suite).addAndRemoveNIC},
	{"NICOnOVNIsPluggedOrRefused", (*suite).nicOnOVN},
	{"ISOIsInsertedAndOutlivesTheVM", (*suite).insertISO},
	{"GrowthLimitsHold", (*suite).growthLimits},
	{"BootLogIsOnlyForItsVM", (*suite).bootLog},
	{"SecureBootAndTPMAreConfigured", (*suite).secureBoot},
	{"GPUIsAssigned", (*suite).assignGPU},
}

// listed returns the machine as Inventory shows it, once it is accepted by isCurrent.
func (s *suite) listed(v vm, isCurrent func(drivers.Observation) bool) (seen drivers.Observation) {
	s.Helper()
	var err error
	if !s.eventually(s.Wait, func() bool {
		_, err = s.d.Inventory(s.Context(), func(o drivers.Observation) error {
			if o.Ref.ID == v.ref.ID {
				seen = o
			}
			return nil
		})
		return err == nil && seen.Ref.ID != "" && isCurrent(seen)
	}) {
		s.Fatalf("the inventory shows %+v (%v)", seen, err)
	}
	return seen
}

// installation covers P1.
func (s *suite) installation() {
	v := s.created()
	expect := func(want, when string) {
		s.Helper()
		o, err := s.d.Get(s.Context(), v.ref)
		s.must(err, "get")
		if o.Installation != want {
			s.Fatalf("%s, the installation is %q, want %q", when, o.Installation, want)
		}
		s.listed(v, func(l drivers.Observation) bool { return l.VM == o.VM && l.Installation == want })
	}
	expect(Installation, "after the create")
	s.unmark(v)
	expect("", "after the release")
	v.spec.Installation = Installation + "2"
	s.mark(v, "")
	expect(v.spec.Installation, "after another installation adopted it")
}

// deadHostIsLocal covers P3.
func (s *suite) deadHostIsLocal() {
	s.need(s.Hooks.HostDown != nil && s.Hooks.HostUp != nil, "hooks HostDown and HostUp")
	v := s.created()
	host := s.Hooks.HostDown(s.T, s.get(v).Ref)
	defer s.Hooks.HostUp(s.T, host) // Before the cleanups, whose new driver cannot rule out a migration to this host.
	if _, err := s.d.Start(s.Context(), s.tok(v.id, "start"), v.ref); !drivers.IsLocal(err) {
		s.Errorf("a start on the dead host gave %v, want a local fault", err)
	}
	if _, err := s.d.Get(s.Context(), v.ref); err != nil && !drivers.IsLocal(err) {
		s.Errorf("a get on the dead host gave %v, want a local fault", err)
	}
	if other := s.volumeLifecycle(); other.ref.Host == host {
		s.Errorf("a new machine was placed on the dead host %s", host)
	}
}

// unrelatedStorage covers P3 and VS4.
func (s *suite) unrelatedStorage() {
	s.need(s.Hooks.OtherStorageDown != nil, "hook OtherStorageDown")
	s.Hooks.OtherStorageDown(s.T)
	s.volumeLifecycle()
}

// volumeLifecycle creates a machine with a volume and deletes both, with the records that HCP keeps.
func (s *suite) volumeLifecycle() vm {
	s.Helper()
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.created()
	ctx := drivers.WithVolumeRecords(s.Context(), []drivers.VolumeRecord{{Name: firstName, IsNew: true}})
	list := func(ref hcp.ProviderRef, want int) []drivers.Volume {
		s.Helper()
		all, err := m.Volumes(ctx, v.id, ref)
		s.must(err, "list the volumes")
		if len(all) != want {
			s.Fatalf("the volumes are %+v, want %d", all, want)
		}
		return all
	}
	list(v.ref, 0)
	task, err := m.CreateVolume(ctx, s.tok(v.id, "create-volume"), v.ref, firstName, 1)
	s.done(s.d, task, err, "create of a volume")
	storage := list(v.ref, 1)[0].Storage
	if storage == "" {
		s.Fatal("the volume is listed without its storage")
	}
	ctx = drivers.WithVolumeRecords(s.Context(), []drivers.VolumeRecord{{Name: firstName, Storage: storage}})
	task, err = m.AttachVolume(ctx, s.tok(v.id, "attach"), v.ref, firstName)
	s.done(s.d, task, err, "attach")
	task, err = s.d.Delete(ctx, s.tok(v.id, "delete"), v.ref)
	s.done(s.d, task, err, "delete of the machine")
	list(hcp.ProviderRef{}, 1)
	task, err = m.DeleteVolume(ctx, s.tok(v.id, "delete-volume"), hcp.ProviderRef{}, firstName)
	s.done(s.d, task, err, "delete of the volume")
	list(hcp.ProviderRef{}, 0)
	return v
}

// hostInMaintenance covers VS5.
func (s *suite) hostInMaintenance() {
	s.need(s.Hooks.Maintenance != nil, "hook Maintenance")
	host := s.Hooks.Maintenance(s.T, s.get(s.created()).Ref)
	info, err := s.d.Probe(s.Context())
	s.must(err, "probe")
	if !slices.ContainsFunc(info.Hosts, func(h hcp.Host) bool { return h.Name == host && h.Maintenance }) {
		s.Errorf("the probe does not show %s in maintenance: %+v", host, info.Hosts)
	}
	for range len(info.Hosts) + 1 {
		if o := s.get(s.created()); o.Ref.Host == host {
			s.Fatalf("a new machine was placed on %s, which is in maintenance", host)
		}
	}
}

// hostReboot covers N1.
func (s *suite) hostReboot() {
	s.need(s.Hooks.RebootHost != nil, "hook RebootHost")
	isSame := func(a, b hcp.HostBoot) bool { return a.ID == b.ID && a.At.Sub(b.At).Abs() < time.Minute }
	hasPower := func(p hcp.Power) func(drivers.Observation) bool {
		return func(o drivers.Observation) bool { return o.Power == p }
	}
	v := s.running()
	before := s.get(v)
	if before.HostBoot == (hcp.HostBoot{}) {
		s.Fatal("a running machine has no host boot")
	}
	s.stop(v)
	if o := s.listed(v, hasPower(hcp.PowerStopped)); !isSame(o.HostBoot, before.HostBoot) || o.StoppedByHost {
		s.Fatalf("an ordinary stop looks like a host reboot: before %+v, after %+v", before, o)
	}
	s.start(v)
	s.Hooks.RebootHost(s.T, before.Ref)
	for _, o := range []drivers.Observation{s.power(v, hcp.PowerStopped), s.listed(v, hasPower(hcp.PowerStopped))} {
		if !o.HostBoot.Follows(before.HostBoot) {
			s.Errorf("the host boot was %+v, and is %+v after the reboot", before.HostBoot, o.HostBoot)
		}
	}
	s.start(v)
}

// ioError covers P13.
func (s *suite) ioError() {
	s.need(s.Hooks.IOError != nil, "hook IOError")
	v := s.running()
	s.Hooks.IOError(s.T, v.ref)
	if o := s.power(v, hcp.PowerPaused); !o.IOError {
		s.Errorf("the machine is paused without its cause: %+v", o)
	}
	s.listed(v, func(o drivers.Observation) bool { return o.Power == hcp.PowerPaused && o.IOError })
	resumer, canResume := drivers.As[interface {
		Resume(context.Context, drivers.Token, hcp.ProviderRef) (drivers.Task, error)
	}](s.d)
	s.need(canResume, "Pauser or Suspender")
	task, err := resumer.Resume(s.Context(), s.tok(v.id, "resume"), v.ref)
	s.done(s.d, task, err, "resume")
	if o := s.power(v, hcp.PowerRunning); o.IOError {
		s.Error("the resumed machine still reports an I/O error")
	}
}
