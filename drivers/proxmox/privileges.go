package proxmox

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// rights are the privileges of the account by path; each stands for all below it
// where its value is 1.
type rights map[string]map[string]word

func (d *Driver) rights(ctx context.Context) (r rights, err error) {
	return r, fail(d.api.get(ctx, apiPath("access", "permissions"), nil, &r), opRead)
}

// may reports whether the account has a privilege on a path. The nearest entry above
// it decides: an entry of its own replaces what comes from above.
func (r rights) may(path, privilege string) bool {
	for at := path; ; {
		if have, there := r[at]; there {
			grant, has := have[privilege]
			return has && (at == path || grant.isSet())
		}
		if at == "/" || at == "" {
			return false
		}
		at = at[:strings.LastIndexByte(at, '/')]
		if at == "" {
			at = "/"
		}
	}
}

// zoneWith is some zone of the software-defined network where the account has a
// privilege: a bridge may be one of its networks, and its path does not say so.
func (r rights) zoneWith(privilege string) string {
	for _, path := range slices.Sorted(maps.Keys(r)) {
		if strings.HasPrefix(path, "/sdn/zones/") && r.may(path, privilege) {
			return path
		}
	}
	return ""
}

// maySeeAll: lists leave out what the account may not see, so that an empty one is
// proof only for one that may see every machine that HCP makes.
func (d *Driver) maySeeAll(ctx context.Context) error {
	r, err := d.rights(ctx)
	if err != nil {
		return err
	}
	if r.may("/vms", "VM.Audit") || d.opts.pool != "" && r.may("/pool/"+d.opts.pool, "VM.Audit") {
		return nil
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, "forbidden", "HCP does not have permission to list VMs on the hypervisor").
		WithCause(errors.New("the account lacks VM.Audit on /vms"))
}

// need is a set of privileges on a path. What the account has on the path instead
// counts, too: a machine has the rights of its pool beside its own.
type need struct {
	path       string
	instead    string
	privileges []string
}

// needs are what every verb of the contract takes. Removing a disc takes
// Datastore.Allocate, which is much: a storage of its own for the discs keeps it small.
func (d *Driver) needs(r rights) []need {
	pool := ""
	if d.opts.pool != "" {
		pool = "/pool/" + d.opts.pool
	}
	bridge, _, _ := strings.Cut(d.opts.bridge, ":")
	list := []need{
		{"/vms", pool, []string{"VM.Allocate", "VM.Audit", "VM.Clone", "VM.Config.CDROM", "VM.Config.CPU", "VM.Config.Cloudinit", "VM.Config.Disk",
			"VM.Config.HWType", "VM.Config.Memory", "VM.Config.Network", "VM.Config.Options", "VM.PowerMgmt"}},
		{"/nodes", "", []string{"Sys.Audit"}},
		{"/sdn/zones/localnetwork/" + bridge, r.zoneWith("SDN.Use"), []string{"SDN.Use"}},
	}
	if pool != "" {
		list = append(list, need{pool, "", []string{"Pool.Audit"}}) // else nobody learns that there is none of the name
	}
	if d.opts.storage != "" {
		list = append(list, need{"/storage/" + d.opts.storage, "", []string{"Datastore.AllocateSpace"}})
	}
	if d.opts.seedStorage != noSeedStorage {
		list = append(list, need{"/storage/" + d.opts.seedStorage, "", []string{"Datastore.Allocate", "Datastore.AllocateTemplate"}})
	}
	return list
}

// lacks names what the account must get, by path.
func (d *Driver) lacks(r rights) (out []string) {
	for _, n := range d.needs(r) {
		var missing []string
		for _, p := range n.privileges {
			if !r.may(n.path, p) && (n.instead == "" || !r.may(n.instead, p)) {
				missing = append(missing, p)
			}
		}
		if len(missing) > 0 {
			out = append(out, strings.Join(missing, ", ")+" on "+n.path)
		}
	}
	return out
}
