package fault_test

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/fault"
)

// spy is a driver that notes which of its methods were reached. Its methods are
// promoted from a nil driver unless written here.
type spy struct {
	drivers.Driver
	reached *[]string
}

func (s spy) note(op string) { *s.reached = append(*s.reached, op) }

func (s spy) Probe(context.Context) (hcp.ClusterInfo, error) {
	s.note("Probe")
	return hcp.ClusterInfo{}, nil
}
func (s spy) Prepare(context.Context, drivers.Token, drivers.Spec, []string) (hcp.ProviderRef, error) {
	s.note("Prepare")
	return hcp.ProviderRef{ID: "1"}, nil
}
func (s spy) Create(context.Context, drivers.Token, hcp.ProviderRef, drivers.Spec) (drivers.Task, error) {
	s.note("Create")
	return drivers.Finished(""), nil
}
func (s spy) Configure(context.Context, drivers.Token, hcp.ProviderRef, drivers.Spec) (drivers.Task, bool, error) {
	s.note("Configure")
	return drivers.Finished(""), true, nil
}
func (s spy) Start(context.Context, drivers.Token, hcp.ProviderRef) (drivers.Task, error) {
	s.note("Start")
	return drivers.Finished(""), nil
}
func (s spy) Stop(context.Context, drivers.Token, hcp.ProviderRef, hcp.StopMode) (drivers.Task, error) {
	s.note("Stop")
	return drivers.Finished(""), nil
}
func (s spy) Delete(context.Context, drivers.Token, hcp.ProviderRef) (drivers.Task, error) {
	s.note("Delete")
	return drivers.Finished(""), nil
}
func (s spy) Poll(context.Context, hcp.TaskRef) (drivers.TaskStatus, error) {
	s.note("Poll")
	return drivers.TaskStatus{State: drivers.TaskDone}, nil
}
func (s spy) Get(context.Context, hcp.ProviderRef) (drivers.Observation, error) {
	s.note("Get")
	return drivers.Observation{}, nil
}
func (s spy) Find(context.Context, hcp.VMID) ([]hcp.ProviderRef, error) {
	s.note("Find")
	return nil, nil
}
func (s spy) Inventory(context.Context, func(drivers.Observation) error) ([]string, error) {
	s.note("Inventory")
	return nil, nil
}
func (s spy) Close() error { s.note("Close"); return nil }

// optional is every capability that stands for an interface, with that interface
// and a driver that has it and no other.
func optional(s spy) map[hcp.Capability]struct {
	is   reflect.Type
	only drivers.Driver
} {
	type row = struct {
		is   reflect.Type
		only drivers.Driver
	}
	return map[hcp.Capability]row{
		hcp.CapReboot: {reflect.TypeFor[drivers.Rebooter](), struct {
			spy
			drivers.Rebooter
		}{spy: s}},
		hcp.CapWatch: {reflect.TypeFor[drivers.Watcher](), struct {
			spy
			drivers.Watcher
		}{spy: s}},
		hcp.CapImageImport: {reflect.TypeFor[drivers.ImageImporter](), struct {
			spy
			drivers.ImageImporter
		}{spy: s}},
		hcp.CapAdopt: {reflect.TypeFor[drivers.Adopter](), struct {
			spy
			drivers.Adopter
		}{spy: s}},
		hcp.CapSnapshot: {reflect.TypeFor[drivers.Snapshotter](), struct {
			spy
			drivers.Snapshotter
		}{spy: s}},
		hcp.CapResize: {reflect.TypeFor[drivers.Resizer](), struct {
			spy
			drivers.Resizer
		}{spy: s}},
		hcp.CapDisks: {reflect.TypeFor[drivers.DiskManager](), struct {
			spy
			drivers.DiskManager
		}{spy: s}},
		hcp.CapPause: {reflect.TypeFor[drivers.Pauser](), struct {
			spy
			drivers.Pauser
		}{spy: s}},
		hcp.CapSuspend: {reflect.TypeFor[drivers.Suspender](), struct {
			spy
			drivers.Suspender
		}{spy: s}},
		hcp.CapConsole: {reflect.TypeFor[drivers.ConsoleOpener](), struct {
			spy
			drivers.ConsoleOpener
		}{spy: s}},
		hcp.CapMigrate: {reflect.TypeFor[drivers.Migrator](), struct {
			spy
			drivers.Migrator
		}{spy: s}},
		hcp.CapDiskExport: {reflect.TypeFor[drivers.DiskReader](), struct {
			spy
			drivers.DiskReader
		}{spy: s}},
		hcp.CapDiskImport: {reflect.TypeFor[drivers.DiskWriter](), struct {
			spy
			drivers.DiskWriter
		}{spy: s}},
		hcp.CapNICs: {reflect.TypeFor[drivers.NICManager](), struct {
			spy
			drivers.NICManager
		}{spy: s}},
		hcp.CapISO: {reflect.TypeFor[drivers.ISOManager](), struct {
			spy
			drivers.ISOManager
		}{spy: s}},
		hcp.CapGrowLive: {reflect.TypeFor[drivers.Grower](), struct {
			spy
			drivers.Grower
		}{spy: s}},
		hcp.CapBootLog: {reflect.TypeFor[drivers.BootLogReader](), struct {
			spy
			drivers.BootLogReader
		}{spy: s}},
		hcp.CapGPU: {reflect.TypeFor[drivers.GPULister](), struct {
			spy
			drivers.GPULister
		}{spy: s}},
		hcp.CapClone: {reflect.TypeFor[drivers.DiskCloner](), struct {
			spy
			drivers.DiskCloner
		}{spy: s}},
		hcp.CapIndependentVolumes: {reflect.TypeFor[drivers.VolumeKeeper](), struct {
			spy
			drivers.VolumeKeeper
		}{spy: s}},
		hcp.CapCopyVolumes: {reflect.TypeFor[drivers.VolumeCopier](), struct {
			spy
			drivers.VolumeCopier
		}{spy: s}},
		hcp.CapLiveExport: {reflect.TypeFor[drivers.LiveReader](), struct {
			spy
			drivers.LiveReader
		}{spy: s}},
		hcp.CapVolumeTransfer: {reflect.TypeFor[drivers.VolumeTransferrer](), struct {
			spy
			drivers.VolumeTransferrer
		}{spy: s}},
		hcp.CapMigrateDisk: {reflect.TypeFor[drivers.DiskMigrator](), struct {
			spy
			drivers.DiskMigrator
		}{spy: s}},
		hcp.CapMigrateVolumes: {reflect.TypeFor[drivers.VolumeMigrator](), struct {
			spy
			drivers.VolumeMigrator
		}{spy: s}},
		hcp.CapHA: {reflect.TypeFor[drivers.HASetter](), struct {
			spy
			drivers.HASetter
		}{spy: s}},
		hcp.CapSecurityGroups: {reflect.TypeFor[drivers.FirewallSetter](), struct {
			spy
			drivers.FirewallSetter
		}{spy: s}},
	}
}

func TestAWrappedDriverCanDoWhatTheDriverCan(t *testing.T) {
	var reached []string
	s := spy{reached: &reached}
	table := optional(s)
	known := drivers.Optional()
	if want, have := slices.Sorted(maps.Keys(known)), slices.Sorted(maps.Keys(table)); !slices.Equal(want, have) {
		t.Fatalf("drivers.Optional knows %v, this test %v: add the new one here and to the decorator", want, have)
	}
	inners := map[string]drivers.Driver{"none": s, "all": everything{s}}
	for c, row := range table {
		inners[string(c)] = row.only
		if !known[c](row.only) || !known[c](everything{s}) || known[c](s) {
			t.Errorf("drivers.Optional does not tell who has the interface of %s", c)
		}
		if !reflect.TypeOf(fault.Wrap(s, fault.New())).Implements(row.is) {
			t.Errorf("the decorator does not forward %s", row.is)
		}
	}
	for name, inner := range inners {
		// Twice: a decorator around a decorator must not lie either.
		wrapped := fault.Wrap(fault.Wrap(inner, fault.New()), fault.New())
		for c, has := range known {
			if has(wrapped) != has(inner) {
				t.Errorf("%s: the driver has %s: %v, wrapped: %v", name, c, has(inner), has(wrapped))
			}
		}
	}
}

func TestWhatTheDriverLacksIsNotSupported(t *testing.T) {
	var reached []string
	d := fault.Wrap(spy{reached: &reached}, fault.New())
	if _, err := d.(drivers.Rebooter).Reboot(t.Context(), drivers.Token{}, hcp.ProviderRef{}); !hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		t.Errorf("a reboot past drivers.As gave %v", err)
	}
}

// TestEveryMethodIsForwardedAndFails calls each exported method by reflection,
// so that a method added to the contract cannot be forgotten.
func TestEveryMethodIsForwardedAndFails(t *testing.T) {
	boom := errors.New("boom")
	var reached []string
	inner := everything{spy{reached: &reached}}
	call := func(d drivers.Driver, method string) error {
		m := reflect.ValueOf(d).MethodByName(method)
		args := make([]reflect.Value, m.Type().NumIn())
		for i := range args {
			args[i] = reflect.Zero(m.Type().In(i))
		}
		args0(m.Type(), args)
		out := m.Call(args)
		err, _ := out[len(out)-1].Interface().(error)
		return err
	}
	for _, method := range methods() {
		reached = nil
		if err := call(fault.Wrap(inner, fault.New()), method); err != nil || !slices.Equal(reached, []string{method}) {
			t.Errorf("%s reached %v: %v", method, reached, err)
		}
		if method == "Close" {
			continue
		}
		reached = nil
		if err := call(fault.Wrap(inner, fault.New(fault.Rule{Op: method, Err: boom})), method); !errors.Is(err, boom) || len(reached) != 0 {
			t.Errorf("%s with a fault before it gave %v and reached %v", method, err, reached)
		}
		reached = nil
		if err := call(fault.Wrap(inner, fault.New(fault.Rule{Op: method, When: fault.After, Err: boom})), method); !errors.Is(err, boom) || len(reached) != 1 {
			t.Errorf("%s with a fault after it gave %v and reached %v", method, err, reached)
		}
	}
}

// methods are those of Driver and of every optional interface.
func methods() []string {
	set := map[string]bool{}
	add := func(typ reflect.Type) {
		for i := range typ.NumMethod() {
			set[typ.Method(i).Name] = true
		}
	}
	add(reflect.TypeFor[drivers.Driver]())
	add(reflect.TypeFor[drivers.StatsReader]())
	for _, row := range optional(spy{}) {
		add(row.is)
	}
	return slices.Sorted(maps.Keys(set))
}

func args0(m reflect.Type, args []reflect.Value) {
	if len(args) > 0 && m.In(0) == reflect.TypeFor[context.Context]() {
		args[0] = reflect.ValueOf(context.Background())
	}
}

func TestNthCountsCallsOfItsOwnMethod(t *testing.T) {
	boom := errors.New("boom")
	var reached []string
	faults := fault.New(fault.Rule{Op: "Get", Nth: 2, Err: boom})
	d := fault.Wrap(spy{reached: &reached}, faults)
	var got []bool
	for range 3 {
		_, _ = d.Find(context.Background(), "")
		_, err := d.Get(context.Background(), hcp.ProviderRef{})
		got = append(got, err != nil)
	}
	if !slices.Equal(got, []bool{false, true, false}) || faults.Calls("Get") != 3 {
		t.Errorf("the calls failed as %v, want only the second; counted %d", got, faults.Calls("Get"))
	}
}
