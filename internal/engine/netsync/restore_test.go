package netsync_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// resume marks the store as restored. The test has changed the providers, as the requests after the backup did.
func (w *world) resume() {
	w.put(persistence.RecordJudged, hcp.JudgedID, "", "", hcp.Judged{At: w.clock.Now()})
}

func (w *world) expectWithheld(want ...string) []netsync.Withheld {
	w.t.Helper()
	found, err := netsync.ListWithheld(w.t.Context(), w.Store, 0)
	w.check(err)
	var got []string
	for _, one := range found {
		got = append(got, one.Permissions...)
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		w.t.Errorf("withheld are %q, want %q", got, want)
	}
	return found
}

// applyWithheld commits what the operator's request does, and runs the followers without a scan.
func (w *world) applyWithheld(found []netsync.Withheld) {
	w.t.Helper()
	changes, err := netsync.Release(w.t.Context(), w.Store, found)
	w.check(err)
	j := journal.Writer{Now: w.clock.Now(), NewID: w.ids.New, Commit: persistence.Commit{Records: changes}}
	for _, one := range found {
		j.AddEvent(journal.Subject{LRN: one.LRN, Project: one.Project}, hcp.EventResourceUpdated, nil, hcp.EventData{})
	}
	w.check(w.Store.Commit(w.t.Context(), j.Commit))
	w.follow()
}

// storageWorld adds a simulated object storage provider.
type storageWorld struct {
	*world
	storage *objectstore.Simulator
}

func newStorageWorld(t *testing.T) storageWorld {
	w := storageWorld{newWorld(t), new(objectstore.Simulator)}
	w.syncer.Providers.Drivers[string(objectstore.Service)] = w.storage.Driver()
	w.register(objectstore.Service)
	return w
}

// lead replaces the followers with one for the object storage.
func (w storageWorld) lead() {
	w.publish()
	w.steps = append(w.steps[:0], w.syncer.NewStepper(w.node(), w.config, objectstore.Service))
	w.follow()
}

func (w storageWorld) objects() map[string]backend.Object { return w.storage.Objects("installation") }

func (w storageWorld) bucket(id string) objectstore.Bucket {
	return w.objects()[id].(objectstore.Bucket)
}

func (w storageWorld) tamper(id string, o backend.Object) {
	gateway, err := objectstore.Use(w.t.Context(), w.syncer.Providers)
	w.check(err)
	_, err = gateway.Sync(w.t.Context(), id, backendtest.Want(o))
	w.check(err)
}

// A restored store purged a bucket whose forced delete had been abandoned since.
func TestARestorePurgesNoBucket(t *testing.T) {
	w := newStorageWorld(t)
	full, empty := w.create("bucket", fields{"access": "public-read"}), w.create("bucket", fields{})
	w.storage.Fill(w.bucket(full).Name, objectstore.Usage{Bytes: 1, Objects: 1})
	w.holdJobs.Store(true)
	jobs := map[string]hcp.JobID{}
	for _, id := range []string{full, empty} {
		answer, err := w.ForceDelete("bucket", id)
		w.check(err)
		jobs[id] = answer.Job
	}
	w.tamper(full, w.bucket(full).Without([]string{objectstore.PublicRead}))
	resume := w.freeze(hcp.Freeze{Scope: hcp.FreezeVerb, Target: "bucket.delete"})
	w.Restart() // The node reads the freeze, so the comparison with the provider comes before the jobs.
	w.holdJobs.Store(false)
	w.resume()
	w.lead()
	resume()

	w.await(jobs[empty], hcp.JobSucceeded)
	w.await(jobs[full], hcp.JobFailed)
	w.do("bucket", resource.Update, full, fields{"quota_gib": 20})
	if b := w.bucket(full); b.IsPublic || w.Job(jobs[full]).Error.Reason != "database_restored" {
		t.Errorf("the bucket is %+v after %+v", b, w.Job(jobs[full]).Error)
	}
	answer, err := w.ForceDelete("bucket", full)
	w.check(err)
	w.await(answer.Job, hcp.JobSucceeded)
}

// ST3: after a restore, drift repair and unrelated jobs published a private bucket, suspended its versioning and
// brought back a deleted key.
func TestARestoreOpensNoBucket(t *testing.T) {
	for _, first := range []string{"drift repair", "a job"} {
		t.Run(first, func(t *testing.T) {
			w := newStorageWorld(t)
			id, untouched := w.create("bucket", fields{"access": "public-read"}), w.create("bucket", fields{"access": "public-read"})
			deleted, kept := w.create("storage-key", fields{}), w.create("storage-key", fields{})
			narrowed := w.bucket(id)
			narrowed.IsPublic, narrowed.Versioning = false, true
			w.tamper(id, narrowed)
			w.tamper(deleted, nil)
			w.resume()
			if first == "drift repair" {
				w.lead()
			}
			w.do("bucket", resource.Update, id, fields{"quota_gib": 20})
			w.do("storage-key", resource.Update, deleted, fields{"description": "CI"})
			w.lead()
			if b := w.bucket(id); b.IsPublic || !b.Versioning || b.QuotaBytes != 20<<30 || w.objects()[deleted] != nil {
				t.Fatalf("the provider has %+v, want only the new quota applied", w.objects())
			}
			w.expectWithheld(objectstore.PublicRead, objectstore.NoVersioning, objectstore.KeyAccess)

			// What the provider had at the restore is repaired as before.
			w.tamper(kept, nil)
			w.tamper(untouched, w.bucket(untouched).Without([]string{objectstore.PublicRead}))
			if w.pass(driftInterval); w.objects()[kept] == nil || !w.bucket(untouched).IsPublic {
				t.Errorf("drift repair left %+v", w.objects())
			}

			w.do("storage-key", resource.Delete, deleted, nil)
			w.do("bucket", resource.Update, id, fields{"access": "private"})
			w.expectWithheld(objectstore.NoVersioning)
			if w.do("bucket", resource.Update, id, fields{"access": "public-read"}); !w.bucket(id).IsPublic || !w.bucket(id).Versioning {
				t.Errorf("after the owner published it again, the provider has %+v", w.bucket(id))
			}
		})
	}
}

// ST3: with provider.remove_orphans, drift repair removed empty buckets that a restored store did not know.
func TestAnUnknownBucketIsNeverRemoved(t *testing.T) {
	w := newStorageWorld(t)
	b, k := backendtest.Bucket(w.Project.ID, "later"), backendtest.Key(w.Project.ID, "later")
	w.tamper(b.ID, b)
	w.tamper(k.ID, k)
	w.config.RemoveOrphans = true
	w.lead()
	if left := slices.Collect(maps.Keys(w.objects())); !slices.Equal(left, []string{b.ID}) {
		t.Errorf("the provider has %v, want the bucket and not the key", left)
	}
}

// ST3: after a restore, drift repair brought back the rules, floating IPs and load balancers that had been removed.
func TestARestoreOpensNoPort(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	ssh := w.addRule(group, "22")
	w.addRule(group, "23")
	w.addRule(group, "443")
	ip := w.create("floating-ip", fields{"vm": w.addVM(inGroup(group)).ID, "address": "203.0.113.50"})
	removed, private := w.addBalancer(fields{}), w.addBalancer(fields{})
	w.create("floating-ip", fields{"load_balancer": private, "address": "203.0.113.51"})
	forwarding := w.net.object(ip).(network.FloatingIP).Permissions()[0]
	w.tamper(group, network.SecurityGroup{ID: group, RestrictEgress: true, Rules: w.rules(group)[2:]})
	w.tamper(ip, nil)
	w.tamper(removed, nil)
	w.tamper(private, w.net.object(private).(network.LoadBalancer).Without([]string{"the public address 203.0.113.51"}))
	w.net.take()

	w.resume()
	w.net.fail("", unreachable())
	w.lead()
	w.expectWithheld()
	w.net.fail("", nil)
	w.pass(driftInterval)
	if _, changed := w.net.take(); len(changed) > 0 {
		t.Fatalf("drift repair changed %v", changed)
	}

	w.addRule(group, "8443")
	w.do("security-group-rule", resource.Delete, ssh, nil)
	if rules := w.rules(group); len(rules) != 2 || rules[0].FirstPort != 443 || rules[1].FirstPort != 8443 {
		t.Errorf("after two other changes the group has %+v", rules)
	}
	found := w.expectWithheld(network.AllEgress, "inbound tcp ports 23-23 from 0.0.0.0/0", forwarding, "a listener on tcp port 80",
		"the public address 203.0.113.51")

	changes, err := netsync.Release(t.Context(), w.Store, found)
	w.check(err)
	w.check(w.Store.Commit(t.Context(), persistence.Commit{Records: changes}))
	if w.pass(driftInterval); len(w.rules(group)) != 3 || !w.has(ip) || !w.has(removed) {
		t.Errorf("after the release the provider has %+v", w.net.world.Objects(""))
	}
	w.expectWithheld()

	w.tamper(ip, nil)
	w.resume()
	w.lead()
	w.expectWithheld(forwarding)
}

// ST3: after a restore, drift repair put a VM back into a security group that it had left.
func TestARestoreReturnsNoVMToASecurityGroup(t *testing.T) {
	w := newWorld(t)
	open, closed := w.create("security-group", fields{"vpc": w.vpc}), w.create("security-group", fields{"vpc": w.vpc})
	vm := w.addVM(func(vm *hcp.VM) { vm.SecurityGroups = []string{open, closed} })
	id := string(vm.ID)
	groups := func() []string { return w.net.object(id).(network.VM).Ports[0].Groups }
	w.tamper(id, w.net.object(id).(network.VM).Without([]string{network.Membership(open)}))
	creating := w.vmWithoutPorts(inGroup(open))
	w.resume()
	w.lead()
	w.do("security-group", resource.Update, open, fields{"ingress_mbps": 10})
	if !slices.Equal(groups(), []string{closed}) || !w.has(string(creating.ID)) {
		t.Fatalf("the provider has %+v", w.net.world.Objects(""))
	}
	w.expectWithheld(network.Membership(open))
	for _, want := range [][]string{{closed}, {open}} {
		vm.SecurityGroups = want
		w.write(vm, hcp.EventResourceUpdated)
		if w.follow(); !slices.Equal(groups(), want) {
			t.Errorf("the VM is in %v, want %v", groups(), want)
		}
		w.expectWithheld()
	}
}

// A review that waited for the first difference would withhold what the owner asks for after the restore.
func TestAChangeAfterARestoreIsApplied(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	w.resume()
	w.lead()
	if w.addRule(group, "22"); len(w.rules(group)) != 1 {
		t.Errorf("the group has %+v", w.rules(group))
	}
	w.expectWithheld()
}

// After a restore, a load balancer sent traffic to the members that had been removed since the backup.
func TestARestoreReturnsNoMemberToALoadBalancer(t *testing.T) {
	w := newWorld(t)
	w.addVM(labeled)
	removed, stopped := w.addVM(labeled), w.addVM(labeled)
	id := w.addBalancer(fields{"selector": fields{"role": "web"}})
	balancer := w.net.object(id).(network.LoadBalancer)
	all := balancer.Members
	balancer.Members = all[:1]
	w.tamper(id, balancer)
	stopped.Power = hcp.PowerStopped
	w.write(stopped, hcp.EventResourceUpdated)
	w.resume()
	w.lead()
	change := func(vm *hcp.VM, want int) {
		t.Helper()
		w.write(vm, hcp.EventResourceUpdated)
		if w.pass(driftInterval); w.members(id) != want {
			t.Fatalf("the load balancer is %+v, want %d members", w.net.object(id), want)
		}
	}
	for _, power := range []hcp.Power{hcp.PowerStopped, hcp.PowerRunning} { // A restart settles nothing.
		removed.Power, stopped.Power = power, power
		change(removed, 1)
		change(stopped, 1)
	}
	w.expectWithheld("forwarding to the member "+all[1].Address.String(), "forwarding to the member "+all[2].Address.String())

	removed.Labels = nil
	change(removed, 1)
	labeled(removed)
	change(removed, 2)
	changes, err := netsync.Release(t.Context(), w.Store, w.expectWithheld("forwarding to the member "+all[2].Address.String()))
	w.check(err)
	w.check(w.Store.Commit(t.Context(), persistence.Commit{Records: changes}))
	change(stopped, 3)
}
