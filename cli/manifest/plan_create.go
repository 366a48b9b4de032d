package manifest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func createVM(w *World, p *projectState, c Change, want *VM) Change {
	c.begin()
	if i := slices.IndexFunc(c.Fields, func(f Field) bool { return f.Name == "disk_gib" }); i >= 0 {
		c.Fields[i].New = strconv.Itoa(p.bootDiskGiB(want))
	}
	for _, v := range want.Volumes {
		c.field(Field{Name: "volumes." + v.Name, New: v.text()})
	}
	c.askVM(p.flavors, want)
	in := want.request(c.Name, c.Document.Meta.Labels)
	c.step("create", func(ctx context.Context, at Clients) (client.Accepted, error) {
		p := at.Project(c.Project)
		return withBootDisk(ctx, p, in, want.DiskGiB, func(in v1.CreateVM) (client.Accepted, error) {
			key, err := keyOfCreate(ctx, p, in)
			if err != nil {
				return client.Accepted{}, err
			}
			return p.CreateVM(ctx, in, client.WithKey(key))
		})
	})
	if w.has(c.Project, want) && !w.isComing(c.Document.referredKeys()...) {
		c.Judge = func(ctx context.Context, at Clients) error {
			p := at.Project(c.Project)
			_, err := withBootDisk(ctx, p, in, want.DiskGiB, func(in v1.CreateVM) (v1.DryRun, error) { return p.DryRunVM(ctx, in) })
			if e := hcp.AsError(err); e != nil && e.Reason == "name_taken" {
				return nil // somebody has made it since the look: the doing looks again
			}
			return err
		}
	}
	// What a create does not take is done on the new machine.
	at := &onVM{c: &c, vm: c.Name}
	if want.Reconcile != nil {
		c.call("update", func(ctx context.Context, at Clients) error {
			_, _, err := at.Project(c.Project).UpdateVM(ctx, c.Name, v1.UpdateVM{Reconcile: want.Reconcile}, client.IfAny())
			return err
		})
	}
	if want.DiskGiB != 0 { // An earlier server has created the VM with the flavor's disk.
		at.do("resize", func(p *client.Project, ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
			now, err := p.GetVM(ctx, vm)
			if err != nil || now.Flavor.DiskGiB >= want.DiskGiB {
				return client.Accepted{}, err
			}
			return p.ResizeVM(ctx, vm, v1.ResizeVM{DiskGiB: want.DiskGiB}, opts...)
		})
	}
	for _, v := range want.Volumes {
		at.createVolume(v.Name, v.VolumeSpec)
	}
	return c
}

// withBootDisk sends a create that requests a boot disk larger than the flavor's, unless the server is too old for that.
func withBootDisk[T any](ctx context.Context, p *client.Project, in v1.CreateVM, gib int, send func(v1.CreateVM) (T, error)) (result T, err error) {
	if gib == 0 {
		return send(in)
	}
	flavor, err := p.GetFlavor(ctx, in.Flavor) // The same apply may only just have created it.
	if err != nil {
		return result, err
	}
	if gib > flavor.DiskGiB {
		sized := in
		sized.DiskGiB = gib
		if result, err = send(sized); err == nil || !slices.ContainsFunc(hcp.AsError(err).Fields, isUnknownDiskField) {
			return result, err
		}
	}
	return send(in)
}

func isUnknownDiskField(f hcp.FieldError) bool {
	return f.Pointer == "/disk_gib" && f.Reason == "unknown_field"
}

// makeAnew is for a VM whose create failed: it has no machine, and the file may have been
// corrected since.
func makeAnew(w *World, p *projectState, c Change, now hcp.VMView, want *VM) Change {
	if !slices.ContainsFunc(now.Conditions, func(one hcp.Condition) bool { return one.Type == "create_failed" }) {
		return c.refuse(hcp.Errorf(hcp.CodeConflict, "in_error", "%s is in the error state", now.Name).WithHint("see hcpctl vm explain " + now.Name))
	}
	if now.DeletionProtection {
		c.call("update", func(ctx context.Context, at Clients) error {
			_, _, err := at.Project(c.Project).UpdateVM(ctx, string(now.ID), v1.UpdateVM{DeletionProtection: new(bool)}, client.IfAny())
			return err
		})
	}
	(&onVM{c: &c, vm: string(now.ID)}).do("delete", (*client.Project).DeleteVM)
	c = createVM(w, p, c, want)
	c.Judge = nil // the name is taken until then
	c.Fields = append(c.Fields, Field{Name: "state", Old: string(now.State), New: "recreated", Note: "its creation failed, so the failed VM is deleted first"})
	return c
}

// has reports whether all that the VM needs is there, so that the server can judge it.
func (w *World) has(project string, want *VM) bool {
	coming := func(kind, project, name string) bool { return w.coming[thing(kind, project, name)] }
	return !coming("Project", "", project) && !coming("PlacementGroup", project, want.PlacementGroup) && !coming("Flavor", "", want.Flavor) &&
		!coming("Zone", "", want.Zone) && !slices.ContainsFunc(want.Networks, func(n string) bool { return coming("Network", "", n) })
}

func (v *VM) request(name string, labels map[string]string) v1.CreateVM {
	in := v1.CreateVM{Name: name, Image: v.Image, Flavor: v.Flavor, Zone: v.Zone, SSHKeys: v.SSHKeys, UserData: v.UserData, Labels: labels,
		Networks: v.Networks, Addresses: v.Addresses, Power: v.Power, PlacementGroup: v.PlacementGroup, PlaceLabels: v.PlaceLabels,
		AutoRestart: v.AutoRestart, SecurityGroups: v.SecurityGroups, PortSecurity: v.PortSecurity}
	in.SecureBoot, in.TPM = v.SecureBoot != nil && *v.SecureBoot, v.TPM != nil && *v.TPM
	if v.Description != nil {
		in.Description = *v.Description
	}
	if v.DeletionProtection != nil {
		in.DeletionProtection = *v.DeletionProtection
	}
	if v.ExpiresAt != nil {
		in.ExpiresAt = *v.ExpiresAt
	}
	return in
}

// keyOfCreate is the same for the same wish, so that two who apply one file at once, or
// one whose first call was cut, get one VM and one job. The last VM that had the name is
// part of it: once that is gone, the wish is a new one.
func keyOfCreate(ctx context.Context, p *client.Project, in v1.CreateVM) (string, error) {
	last := hcp.VMID("")
	for v, err := range p.AllVMs(ctx, client.ListVMs{Name: in.Name, Deleted: true, PageSize: 2}) {
		if err != nil {
			return "", err
		}
		if !holdsName(v) {
			last = v.ID
			break
		}
	}
	b, err := json.Marshal(in)
	if err != nil {
		return "", hcp.Errorf(hcp.CodeInternal, "bad_body", "cannot encode the VM as JSON").WithCause(err)
	}
	sum := sha256.Sum256(append(b, last...))
	return "apply-" + hex.EncodeToString(sum[:16]), nil
}

// begin makes the change a create, with all that the document says as its fields.
func (c *Change) begin() {
	c.Verb = Create
	spec := asLoose(c.Document.Spec)
	for _, name := range slices.Sorted(maps.Keys(spec)) {
		c.Fields = append(c.Fields, Field{Name: name, New: brief(name, spec[name])})
	}
	if l := c.Document.Meta.Labels; len(l) > 0 {
		c.Fields = append(c.Fields, Field{Name: "labels", New: brief("", asLoose(l))})
	}
}

// asLoose is plain data, of which nothing can fail to be written, by the names of its fields.
func asLoose(v any) (m map[string]any) {
	if b, err := json.Marshal(v); err == nil {
		_ = json.Unmarshal(b, &m)
	}
	return m
}

// brief is a value on one line. User data may hold passwords, and keys are long.
func brief(name string, v any) string {
	switch v := v.(type) {
	case string:
		if name == "user_data" {
			return fmt.Sprintf("%d bytes", len(v))
		}
		return v
	case []any:
		if name == "ssh_keys" {
			return fmt.Sprintf("%d", len(v))
		}
		parts := make([]string, len(v))
		for i, one := range v {
			parts[i] = brief(name, one)
		}
		return strings.Join(parts, ", ")
	case map[string]any:
		if name == "volumes" {
			return fmt.Sprint(v["name"])
		}
		parts := []string{}
		for _, k := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, k+"="+brief("", v[k]))
		}
		return strings.Join(parts, ", ")
	}
	return fmt.Sprint(v)
}
