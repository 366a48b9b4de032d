package inventory

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// world is a store and a hypervisor with the VMs a and b, and one unmanaged VM.
type world struct {
	drivers.Driver
	t          *testing.T
	index      Index
	rows       map[hcp.VMID]int64
	generation string
	machines   []drivers.Observation
	unreached  []string
	listErr    error
	read       []hcp.VMID
	lists      int
}

func settledWorld(t *testing.T) *world {
	w := &world{t: t, rows: map[hcp.VMID]int64{"a": 1, "b": 1}, machines: []drivers.Observation{{VM: "a"}, {VM: "b"}, {Name: "unmanaged"}}}
	w.wantScan("seen 3, read [a b], lists 1")
	w.wantScan(idle)
	return w
}

const idle = "seen 1, read [], lists 0"

func (w *world) Generation(context.Context) (string, error) { return w.generation, nil }

func (w *world) ScanVMVersions(_ context.Context, _ hcp.ClusterID, visit func(hcp.VMID, persistence.VMVersion)) error {
	for id, seq := range w.rows {
		visit(id, persistence.VMVersion{Seq: seq})
	}
	return nil
}

func (w *world) VMsByID(_ context.Context, ids []hcp.VMID) (rows []hcp.Known, _ error) {
	w.read = append(w.read, ids...)
	for _, id := range ids {
		rows = append(rows, hcp.Known{VM: hcp.VM{ID: id}})
	}
	return rows, nil
}

func (w *world) InventorySince(_ context.Context, since string, yield func(drivers.Observation) error) (string, []string, error) {
	version := fmt.Sprint(w.machines, w.unreached)
	if version != since {
		w.lists++
		for _, o := range w.machines {
			_ = yield(o)
		}
	}
	return version, w.unreached, w.listErr
}

func (w *world) wantScan(want string) {
	w.t.Helper()
	w.lists, w.read = 0, nil
	refreshErr := w.index.Refresh(w.t.Context(), w, "")
	seen, _, listErr := w.index.List(w.t.Context(), w)
	_, readErr := w.index.Compare(w.t.Context(), w, func(hcp.Known, drivers.Observation) bool { return true })
	got := fmt.Sprintf("seen %d, read %v, lists %d", len(seen), w.read, w.lists)
	if err := errors.Join(refreshErr, listErr, readErr); err != nil || got != want {
		w.t.Fatalf("got %q (%v), want %q", got, err, want)
	}
}

func TestTheNextScanComparesExactlyWhatChanged(t *testing.T) {
	const onlyA = "seen 2, read [a], lists 1"
	clone := drivers.Observation{VM: "a", Name: "clone"}
	for name, c := range map[string]struct {
		change      func(*world)
		next, later string
	}{
		"observation": {func(w *world) { w.machines[0].VCPUs++ }, onlyA, idle},
		"row":         {func(w *world) { w.rows["a"]++ }, onlyA, idle},
		"unsettled":   {func(w *world) { w.index.Unsettle("a") }, onlyA, idle},
		"row deleted": {func(w *world) { delete(w.rows, "a") }, onlyA, "seen 2, read [a], lists 0"},
		"row added":   {func(w *world) { w.rows["c"] = 1 }, "seen 1, read [c], lists 1", "seen 1, read [c], lists 0"},
		"restore":     {func(w *world) { w.generation = "new" }, "seen 3, read [a b], lists 1", idle},
		"vanished":    {func(w *world) { w.machines = w.machines[1:] }, "seen 1, read [a], lists 1", "seen 1, read [a], lists 0"},
		"copy first":  {func(w *world) { w.machines = slices.Insert(w.machines, 0, clone) }, "seen 3, read [a], lists 1", "seen 3, read [a], lists 0"},
		"copy last":   {func(w *world) { w.machines = append(w.machines, clone) }, "seen 3, read [a], lists 2", "seen 3, read [a], lists 0"},
		"host down":   {func(w *world) { w.unreached = []string{"h"} }, "seen 1, read [], lists 1", "seen 1, read [], lists 1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := settledWorld(t)
			c.change(w)
			w.wantScan(c.next)
			w.wantScan(c.later)
		})
	}
}

func TestAListingIsNotReusedAfterAFailureOrForever(t *testing.T) {
	w := settledWorld(t)
	w.listErr = errors.New("down")
	if _, _, err := w.index.List(t.Context(), w); err == nil {
		t.Fatal("the failure was hidden")
	}
	w.listErr = nil
	w.wantScan("seen 1, read [], lists 1")
	for range maxReuses {
		w.wantScan(idle)
	}
	w.wantScan("seen 1, read [], lists 1")
}

func TestFingerprintCoversEveryFieldExceptTheTime(t *testing.T) {
	var o drivers.Observation
	var change func(path string, v reflect.Value)
	change = func(path string, v reflect.Value) {
		before := fingerprint(o)
		switch kind := v.Kind(); {
		case v.Type() == reflect.TypeFor[time.Time]():
			v.Set(reflect.ValueOf(time.Time{}.Add(time.Minute)))
		case kind == reflect.Struct:
			for field, value := range v.Fields() {
				change(path+"."+field.Name, value)
			}
		case kind == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			change(path, v.Index(0))
		case kind == reflect.String:
			v.SetString("x")
		case kind == reflect.Bool:
			v.SetBool(true)
		default:
			v.SetInt(1)
		}
		if isIgnored := fingerprint(o) == before; isIgnored != (path == ".At") {
			t.Errorf("%s: ignored is %t", path, isIgnored)
		}
	}
	change("", reflect.ValueOf(&o).Elem())
}
