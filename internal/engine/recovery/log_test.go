package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

const testNetwork hcp.NetworkID = "net_1"

// keyed is a sealer with one data key.
type keyed string

func (k keyed) Seal(plain []byte, place string) (hcp.Sealed, error) {
	return append([]byte(string(k)+place), plain...), nil
}

func (k keyed) Open(sealed hcp.Sealed, place string) ([]byte, error) {
	if plain, is := bytes.CutPrefix(sealed, []byte(string(k)+place)); is {
		return plain, nil
	}
	return nil, errors.New("it has another key")
}

// world is a node on a store that can be backed up and restored.
type world struct {
	*Log
	t        *testing.T
	ids      ident.Source
	dir      string
	database string
	store    *sqlite.Store
	sealer   keyed
	project  hcp.ProjectID
	noRoom   error
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{t: t, ids: ident.Random(), dir: t.TempDir(), sealer: "first"}
	w.project = hcp.ProjectID(w.ids.New(hcp.KindProject))
	w.open(sqlitetest.Seed(t, filepath.Join(t.TempDir(), "hcp.db")))
	t.Cleanup(func() { _ = w.store.Close() })
	w.commit(persistence.Commit{Records: []persistence.RecordChange{put(persistence.RecordProject, string(w.project), 0, struct{}{})}})
	w.start()
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) open(database string) {
	store, err := sqlite.Open(w.t.Context(), sqlite.Config{Path: database, NoSync: true})
	w.must(err)
	w.store, w.database = store, database
}

func (w *world) start() {
	log, err := New(Config{
		Store: w.store, Sealer: w.sealer, Dir: w.dir, Key: []byte("key"), Node: "n1", Clock: clock.Real(),
		Log: slog.New(slog.DiscardHandler), CheckRoom: func() error { return w.noRoom },
	})
	w.must(err)
	w.Log = log
	w.must(w.Import(w.t.Context()))
	w.follow()
}

// follow runs one round of the worker.
func (w *world) follow() {
	w.t.Helper()
	for range 2 {
		for more, err := true, error(nil); more; w.must(err) {
			more, err = w.Step(w.t.Context())
		}
	}
}

func (w *world) backUp() []byte {
	w.must(w.store.Close())
	content, err := os.ReadFile(w.database)
	w.must(err)
	w.open(w.database)
	w.start()
	return content
}

func (w *world) restore(backup []byte) {
	database := filepath.Join(w.t.TempDir(), "hcp.db")
	w.must(errors.Join(w.store.Close(), os.WriteFile(database, backup, 0o600)))
	w.open(database)
	w.resume()
	freeze := hcp.Observe(hcp.FreezeID(w.ids.New(hcp.KindFreeze)), "restored", w.Clock.Now())
	change := put(persistence.RecordFreeze, string(freeze.ID), 0, freeze)
	change.Name = freeze.Key()
	w.commit(persistence.Commit{Records: []persistence.RecordChange{change}})
	w.start()
}

func (w *world) resume() {
	if r, err := w.store.GetRecord(w.t.Context(), persistence.RecordFreeze, hcp.Freeze{Observe: true}.Key()); err == nil {
		w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}})
	}
}

func (w *world) commit(c persistence.Commit) {
	w.t.Helper()
	w.must(w.store.Commit(w.t.Context(), c))
	_, err := w.store.Publish(w.t.Context(), 1000)
	w.must(err)
}

func (w *world) thing(name, ip string) resource.Resource {
	r := resource.Resource{Spec: []byte("{}"), Status: []byte("{}")}
	r.Meta = resource.Meta{ID: w.ids.New("thing"), Kind: "thing", Name: name, Project: w.project, State: hcp.ResourceActive}
	if ip != "" {
		r.Addresses = []resource.Address{{Network: testNetwork, IP: ip}}
	}
	return r
}

// change returns the commit that stores a resource, with its addresses and an event.
func (w *world) change(r resource.Resource) persistence.Commit {
	st, _ := w.store.LoadResource(w.t.Context(), r.ID)
	r.UpdatedAt = w.Clock.Now()
	return persistence.Commit{
		Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}, Epoch: st.Epoch, Seq: st.Seq, Resource: &r,
		Addresses: changesOf(r.ID, r.Addresses, r.State == hcp.ResourceDeleted),
		Events:    []hcp.Event{{Type: hcp.EventResourceUpdated, Time: r.UpdatedAt}},
	}
}

func (w *world) save(r resource.Resource) resource.Resource {
	w.t.Helper()
	w.commit(w.change(r))
	w.follow()
	return r
}

func (w *world) remove(r resource.Resource) {
	r.State = hcp.ResourceDeleted
	w.save(r)
}

func (w *world) expectLost(names ...string) []Lost {
	w.t.Helper()
	all, err := List(w.t.Context(), w.store)
	w.must(err)
	slices.SortFunc(all, func(a, b Lost) int { return strings.Compare(a.Resource.Name, b.Resource.Name) })
	var got []string
	for _, l := range all {
		got = append(got, l.Resource.Name)
	}
	if !slices.Equal(got, names) {
		w.t.Fatalf("%q are lost, want %q", got, names)
	}
	return all
}

func (w *world) expectHolder(ip, want string) {
	w.t.Helper()
	uses, err := w.store.AddressesOf(w.t.Context(), testNetwork, ip)
	if w.must(err); want == "" && len(uses) > 0 || want != "" && (len(uses) == 0 || string(uses[0].VM) != want) {
		w.t.Errorf("%s is held by %v, want %q", ip, uses, want)
	}
}

func TestOnlyWhatTheStoreHasNeverHadIsLost(t *testing.T) {
	w := newWorld(t)
	w.save(w.thing("old", ""))
	stale := w.save(w.thing("deleted while the node was down", ""))
	stale.State = hcp.ResourceDeleted
	w.commit(w.change(stale))
	_, err := w.store.PurgeEvents(t.Context(), w.Clock.Now().AddDate(1, 0, 0))
	w.must(err)
	behind := w.copyOfLog()
	backup := w.backUp()
	w.save(w.thing("new", ""))
	w.remove(w.save(w.thing("short-lived", "")))

	w.restore(backup)
	w.expectLost("new")
	w.start()
	w.expectLost("new")
	w.dir = behind
	w.restore(backup)
	w.expectLost()
}

func (w *world) copyOfLog() string {
	dir := w.t.TempDir()
	w.must(os.CopyFS(dir, os.DirFS(w.dir)))
	return dir
}

func TestARestoredRowDoesNotReplaceANewerEntry(t *testing.T) {
	w := newWorld(t)
	empty := w.backUp()
	r := w.save(w.thing("before", ""))
	deleted := w.save(w.thing("deleted", ""))
	later := w.backUp()
	r.Name = "renamed"
	w.save(r)
	w.remove(deleted)
	w.save(w.thing("last", ""))

	w.restore(later)
	w.expectLost("last")
	w.resume()
	w.save(w.thing("on the branch", ""))
	x, err := w.sweep(t.Context())
	if w.must(err); len(w.dirty) > 0 {
		t.Errorf("the restored rows would be logged again: %v", w.dirty)
	}
	w.must(w.files.compact(t.Context(), x, w.Clock.Now()))
	w.restore(empty)
	w.expectLost("last", "on the branch", "renamed")
}

func TestALostResourceKeepsItsAddressClaimsAndSecrets(t *testing.T) {
	w := newWorld(t)
	backup := w.backUp()
	w.sealer = "newer than the backup"
	w.start()
	for i, name := range []string{"adopted", "discarded"} {
		r := w.thing(name, fmt.Sprint("10.0.0.", i))
		r.Claims, r.Secrets = []resource.Claim{{Scope: "names", First: name, Last: name}}, []string{"password"}
		c := w.change(r)
		sealed, _ := w.sealer.Seal([]byte("plain text"), r.SecretName("password"))
		c.Secrets = []persistence.SecretChange{{Name: r.SecretName("password"), Sealed: sealed}}
		w.commit(c)
	}
	w.follow()
	w.sealer = "first"
	w.restore(backup)

	lost := w.expectLost("adopted", "discarded")
	isReserved := func(l Lost) bool {
		holder, err := w.store.ClaimHolder(t.Context(), l.Resource.Claims[0], "")
		w.must(err)
		w.expectHolder(l.Resource.Addresses[0].IP, holder)
		sealed, _ := w.store.Secret(t.Context(), l.Resource.SecretName("password"))
		if plain, _ := w.sealer.Open(sealed, l.Resource.SecretName("password")); (string(plain) == "plain text") != (holder != "") {
			t.Errorf("%s has the secret %q, and its claim the holder %q", l.Resource.Name, plain, holder)
		}
		return holder == l.ID
	}
	if !isReserved(lost[0]) || !isReserved(lost[1]) {
		t.Fatal("the import has not reserved everything")
	}
	adoption, discard := w.change(*lost[0].Resource), persistence.Commit{}
	w.must(errors.Join(Settle(t.Context(), w.store, lost[0], &adoption), Discard(t.Context(), w.store, lost[1], &discard)))
	w.commit(adoption)
	w.commit(discard)
	w.start()
	if w.expectLost(); !isReserved(lost[0]) || isReserved(lost[1]) {
		t.Error("the adoption must keep everything, and the discard nothing")
	}
}

func TestAnAddressPassesFromARestoredRowToItsLostSuccessor(t *testing.T) {
	w := newWorld(t)
	former, grown := w.save(w.thing("former", "10.0.0.1")), w.save(w.thing("grown", ""))
	backup := w.backUp()
	w.remove(former)
	successor := w.save(w.thing("successor", "10.0.0.1"))
	withAddress := grown
	withAddress.Addresses = []resource.Address{{Network: testNetwork, IP: "10.0.0.2"}}
	w.save(withAddress)

	w.restore(backup)
	w.expectLost("successor")
	w.expectHolder("10.0.0.1", former.ID)
	w.expectHolder("10.0.0.2", grown.ID)
	w.remove(former)
	w.expectHolder("10.0.0.1", successor.ID)
	w.remove(grown)
	w.must(w.Flush(t.Context()))
	w.expectHolder("10.0.0.2", "")

	w.save(successor) // as by hcpctl bucket adopt
	w.expectLost()
	w.remove(successor)
	w.expectLost()
	w.must(w.Flush(t.Context()))
	w.expectHolder("10.0.0.1", "")
}

func TestAVMComesBackWithItsUserData(t *testing.T) {
	w := newWorld(t)
	backup := w.backUp()
	insert := func(name string, adoption *hcp.Adoption) hcp.VMID {
		vm := hcp.VM{ID: hcp.VMID(w.ids.New(hcp.KindVM)), Name: name, Project: w.project, Lifecycle: hcp.LifecycleActive}
		vm.Cluster, vm.Ref, vm.Adoption, vm.CreatedAt = "cluster", &hcp.ProviderRef{ID: "105"}, adoption, w.Clock.Now()
		vm.UserData, _ = w.sealer.Seal([]byte("#cloud-config"), hcp.UserDataContext(vm.ID))
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm.ID)}, VM: &vm})
		return vm.ID
	}
	id := insert("without an event", nil)
	w.must(w.Flush(t.Context()))
	w.sealer = "another"
	w.restore(backup)
	lost, err := List(t.Context(), w.store)
	if err != nil || len(lost) != 1 {
		t.Fatalf("%v are lost: %v", lost, err)
	}
	if plain, err := w.sealer.Open(lost[0].VM.UserData, hcp.UserDataContext(id)); string(plain) != "#cloud-config" {
		t.Errorf("its user data is %q: %v", plain, err)
	}
	insert("with the same provider ID", &hcp.Adoption{})
	w.expectLost()
}

func TestDamageLosesOnlyItsOwnEntries(t *testing.T) {
	w := newWorld(t)
	backup := w.backUp()
	var ends []int
	for _, name := range []string{"a", "b", "c", "d"} {
		w.save(w.thing(name, ""))
		ends = append(ends, w.files.size)
	}
	text, err := os.ReadFile(w.files.current)
	w.must(err)
	text[ends[0]+len(magic)+2] ^= 0x01 // the length of b
	w.must(os.WriteFile(w.files.current, text[:ends[3]-1], 0o600))

	w.restore(backup)
	w.expectLost("a", "c")
	if damaged, _ := w.Health(); len(damaged) != 1 {
		t.Errorf("the damaged files are %q", damaged)
	}
	w.resume()
	w.start()
	if damaged, _ := w.Health(); len(damaged) != 0 {
		t.Errorf("the compaction has left the damaged files %q", damaged)
	}
	w.restore(backup)
	w.expectLost("a", "c")
}

func TestTheLogCatchesUpAfterAFullDisk(t *testing.T) {
	w := newWorld(t)
	backup := w.backUp()
	w.noRoom = errors.New("the disk is full")
	w.commit(w.change(w.thing("meanwhile", "")))
	_, err := w.Step(t.Context())
	if _, failure := w.Health(); !errors.Is(err, w.noRoom) || !errors.Is(failure, w.noRoom) {
		t.Fatalf("the step gives %v, and the health %v", err, failure)
	}
	w.noRoom, w.retryAt = nil, 0
	w.follow()
	if _, failure := w.Health(); failure != nil {
		t.Errorf("the health is still %v", failure)
	}
	w.restore(backup)
	w.expectLost("meanwhile")
}

func TestTheAddressOfAnOrphanIsHeldWhileItsSourceHasIt(t *testing.T) {
	w := newWorld(t)
	orphan := Orphan{ID: w.ids.New(hcp.KindVM), Addresses: []resource.Address{{Network: testNetwork, IP: "10.0.0.1"}}}
	scan := func(source string, isWhole bool, want string, orphans ...Orphan) {
		t.Helper()
		w.must(HoldOrphans(t.Context(), w.store, Scan{Source: source, Orphans: orphans, IsWhole: isWhole}))
		w.expectHolder("10.0.0.1", want)
	}
	scan("cluster", true, "", orphan)
	w.restore(w.backUp())
	scan("cluster", true, orphan.ID, orphan)
	scan("cluster", false, orphan.ID)
	scan("provider", true, orphan.ID, orphan)
	scan("cluster", true, orphan.ID)
	scan("provider", true, "")
}
