package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
)

// This file is a managed service in small: a datastore whose members are VMs with a volume each, behind a security group
// and a DNS record. No other file of HCP knows it. docs/how-to/add-a-kind.md quotes it.

type datastoreSpec struct {
	VPC      string `json:"vpc" ref:"vpc" kind:"immutable" doc:"The VPC"`
	Subnet   string `json:"subnet" ref:"subnet" kind:"immutable" doc:"The subnet of its members"`
	Zone     string `json:"dns_zone" ref:"dns-zone" kind:"immutable" doc:"The DNS zone in which it has its name"`
	Flavor   string `json:"flavor" doc:"The flavor of each member"`
	Members  int    `json:"members,omitempty" kind:"default=2" minimum:"0" maximum:"5" doc:"The number of members"`
	GiB      int    `json:"storage_gib" minimum:"1" doc:"The size of each member's volume"`
	Access   access `json:"access,omitzero" doc:"Who may connect"`
	Password string `json:"password,omitempty" kind:"secret,once" doc:"The administrator's password. Defaults to a random one"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected"`
}

type access struct {
	CIDRs []string `json:"cidrs,omitempty" maxItems:"8" doc:"The addresses of its clients"`
}

type datastoreStatus struct {
	Primary string   `json:"primary,omitempty" kind:"column" doc:"The member that takes writes"`
	Members []member `json:"member_status,omitempty" doc:"The role and health of each member"`

	Private struct {
		Replacements map[string]int `json:"replacements,omitempty"` // by member
	} `json:"private"`
}

type member struct {
	Name   string `json:"name" doc:"The member's name"`
	Role   string `json:"role" enum:"primary,replica" doc:"Its role"`
	Health string `json:"health" enum:"healthy,unhealthy,lost" doc:"Its health"`
}

type memberArgs struct {
	Member string `json:"member" minLength:"1" doc:"The name of a member, such as m1"`
}

type connection struct {
	URI string `json:"uri" kind:"secret" doc:"The URI with the password"`
	// The members keep their password if an update fails.
	FormerURI string `json:"former_uri,omitempty" kind:"secret" doc:"The URI that was in force before an unfinished update"`
}

type (
	datastore     = kind.Object[datastoreSpec, datastoreStatus]
	datastoreStep = kind.Step[datastoreSpec, datastoreStatus]
)

func memberNames(d datastore) (names []string) {
	for i := range d.Spec.Members {
		names = append(names, fmt.Sprint("m", i))
	}
	return names
}

func datastoreParts(d datastore) []kind.Part {
	parts := []kind.Part{{Slot: "group", Kind: "security-group", Body: kind.Body{"vpc": d.Spec.VPC}}}
	for i, cidr := range d.Spec.Access.CIDRs {
		parts = append(parts, kind.Part{Slot: kind.Slot(fmt.Sprint("rule", i)), Kind: "security-group-rule",
			Body: kind.Body{"security_group": kind.Slot("group"), "protocol": "tcp", "ports": "5432", "cidr": cidr}})
	}
	for _, name := range memberNames(d) {
		vm := kind.Slot(name)
		resize := []kind.Request{{Verb: "stop"}, {Verb: "resize", Body: kind.Body{"flavor": d.Spec.Flavor}}, {Verb: "start"}}
		parts = append(parts, kind.Part{
			Slot: vm, Kind: kind.VM, Revision: d.Status.Private.Replacements[name],
			Body: kind.Body{"image": "tiny", "flavor": d.Spec.Flavor, "networks": []string{d.Spec.Subnet},
				"security_groups": []kind.Slot{"group"}, "user_data": fmt.Sprintf("#cloud-config\npassword: %q", d.Spec.Password)},
			Settings: []kind.Setting{{Name: "flavor", Requests: resize, IsInCreate: true}},
		}, kind.Part{
			Slot: vm + "-data", Kind: "volume", Body: kind.Body{"size_gib": d.Spec.GiB, "near_vm": vm},
			Settings: []kind.Setting{{Name: "vm", Requests: []kind.Request{{Verb: "attach", Body: kind.Body{"vm": vm}}}}},
		})
	}
	return append(parts, kind.Part{Slot: "record", Kind: "dns-record", IsVisible: true,
		Body: kind.Body{"zone": d.Spec.Zone, "host": d.Name, "type": "A", "vm": kind.Slot(d.Status.Primary)}})
}

func admitDatastore(d *datastore) error {
	if d.Stored == nil {
		d.Spec.Password, d.Status.Primary = cmp.Or(d.Spec.Password, rand.Text()), "m0"
	}
	if !slices.Contains(memberNames(*d), d.Status.Primary) {
		return hcp.InvalidField("/members", "removes_primary", "that would remove the primary; fail over to m0 first")
	}
	return nil
}

func checkMember(d datastore) error {
	if name := kind.ArgsOf[memberArgs](d).Member; !slices.Contains(memberNames(d), name) || d.PartID(kind.Slot(name)) == "" {
		return hcp.InvalidField("/member", "unknown_member", "the datastore has no such member")
	}
	return nil
}

// replacing makes Parts declare a new VM for a member. Its volume stays.
func replacing(_ context.Context, d *datastore) error {
	if d.Status.Private.Replacements == nil {
		d.Status.Private.Replacements = map[string]int{}
	}
	d.Status.Private.Replacements[kind.ArgsOf[memberArgs](*d).Member]++
	return nil
}

func isOfMember(d datastore, slot kind.Slot) bool {
	name := kind.Slot(kind.ArgsOf[memberArgs](d).Member)
	return slot == name || slot == name+"-data" || slot == "record"
}

func datastorePhase(d datastore) string {
	switch {
	case d.Activity == "datastore.failover":
		return "failing-over"
	case d.State != hcp.ResourceActive || d.Activity != "":
		return "modifying"
	case len(d.Conditions) > 0:
		return "degraded"
	}
	return "available"
}

// guests stands for the datastore engines in the VMs.
type guests struct {
	failures  sync.Map // The error with which a VM answers, by its ID.
	primaries sync.Map // The member that was promoted last, by datastore.
	dumps     sync.Map // The power state of the primary during the final backup, by datastore.

	observations atomic.Int64 // Those that read all members.
}

func (g *guests) ping(vm string) error {
	failure, _ := g.failures.Load(vm)
	err, _ := failure.(error)
	return err
}

func (g *guests) promote(_ context.Context, d *datastore) error {
	name := kind.ArgsOf[memberArgs](*d).Member
	if err := g.ping(d.PartID(kind.Slot(name))); err != nil {
		return err
	}
	g.primaries.Store(d.ID, name)
	d.Status.Primary = name
	return nil
}

// checkSpare asks the guests for the primary, because the status of a restored store may name a former one.
func (g *guests) checkSpare(_ context.Context, d datastore, slot kind.Slot) error {
	primary, _ := g.primaries.LoadOrStore(d.ID, "m0")
	if name, isData := strings.CutSuffix(string(slot), "-data"); !isData || name == primary {
		return hcp.Errorf(hcp.CodeConflict, "part_has_data", "%s has the only current copy of the data", slot).WithHint("fail over first")
	}
	return g.ping(d.PartID(kind.Slot(fmt.Sprint(primary))))
}

func (g *guests) finalBackup(ctx context.Context, d *datastore) error {
	primary, err := d.Job.Store.GetVM(ctx, "", cmp.Or(d.PartID(kind.Slot(d.Status.Primary)), "none"))
	if hcp.IsCode(err, hcp.CodeNotFound) { // Its create has failed.
		return nil
	}
	g.dumps.Store(d.ID, primary.VM.State())
	return err
}

func (g *guests) observe(ctx context.Context, d *datastore, see kind.Sight) (found kind.Finding, err error) {
	d.Status.Members = nil
	for _, name := range memberNames(*d) {
		vm, err := see.Part(ctx, kind.Slot(name))
		if err != nil {
			return found, err
		}
		m := member{Name: name, Role: map[bool]string{true: "primary", false: "replica"}[name == d.Status.Primary], Health: "healthy"}
		switch {
		case vm.IsLost():
			m.Health = "lost"
			found.Repair = &kind.Repair{Verb: "replace", Args: memberArgs{name}, Reason: "member_lost"}
		case vm.HasLostVolume():
			m.Health = "lost" // A new VM would not bring its data back.
		case vm.VM.View().Power != hcp.PowerRunning || len(vm.VM.VM.Volumes) == 0 || g.ping(string(vm.VM.VM.ID)) != nil:
			m.Health = "unhealthy"
		}
		if m.Health != "healthy" {
			found.Conditions = []hcp.Condition{{Type: "degraded", Reason: "member_" + m.Health, Message: "member " + name + " is " + m.Health}}
		}
		d.Status.Members = append(d.Status.Members, m)
	}
	g.observations.Add(1)
	return found, nil
}

func connectionOf(_ context.Context, d datastore, _ kind.Sight) (connection, error) {
	c := connection{URI: "postgres://admin:" + d.Spec.Password + "@" + d.Name}
	if former := d.FormerSecrets("password"); len(former) > 0 {
		c.FormerURI = "postgres://admin:" + former[0] + "@" + d.Name
	}
	return c, nil
}

func datastoreKind(g *guests, observeEvery time.Duration) kind.Kind {
	apply := kind.ApplyParts[datastoreSpec, datastoreStatus]
	return kind.Define(kind.Definition[datastoreSpec, datastoreStatus]{
		Name: "datastore", Service: "dbaas", Summary: "A managed datastore",
		Example: datastoreSpec{VPC: "prod", Subnet: "app", Zone: "shop", Flavor: "small", GiB: 1, Access: access{[]string{"10.0.0.0/8"}}},
		Admit:   admitDatastore,

		Parts:        datastoreParts,
		CheckSpare:   g.checkSpare,
		Create:       []datastoreStep{apply()},
		Update:       []datastoreStep{apply()},
		BeforeDelete: []datastoreStep{{Name: "final_backup", Do: g.finalBackup}},

		Observe: g.observe, ObserveEvery: observeEvery,
		Phases: []string{"available", "degraded", "modifying", "failing-over"}, Phase: datastorePhase,
		Reads: []kind.Read[datastoreSpec, datastoreStatus]{kind.ReadOf("connection", "Show how to connect to a datastore", connectionOf)},

		Verbs: []kind.Verb[datastoreSpec, datastoreStatus]{{
			Name: "failover", Summary: "Make another member the primary", Operator: true,
			Args: memberArgs{"m1"}, Check: checkMember, In: []string{"available", "degraded", "error"},
			Steps: []datastoreStep{{Name: "promote", Do: g.promote}, apply("record")},
		}, {
			Name: "replace", Summary: "Give a member a new VM",
			Args: memberArgs{"m1"}, Check: checkMember,
			Steps: []datastoreStep{{Name: "choose", Do: replacing}, {Name: "apply_parts", Parts: isOfMember}},
		}},
	})
}

// datastoreKinds stands for the registration line.
func datastoreKinds(g *guests, observeEvery time.Duration) kind.Registry {
	return append(services.All(), datastoreKind(g, observeEvery))
}
