package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/persistence"
)

// contents is what exists outside HCP's store. A key is the ID of a provider's object, or an ID after one of the words
// machine, disk, backup and web.
type contents map[string]any

func (l *lab) contents() contents {
	all := contents{}
	for _, provider := range l.providers {
		for id, object := range provider.Objects(l.installation) {
			all[id] = object
		}
	}
	sim := simctl.NewClient(l.SimURL)
	defer sim.Close()
	hypervisor, err := sim.List(l.t.Context())
	l.must(err)
	for _, m := range hypervisor.Machines {
		all["machine "+m.Marker] = fmt.Sprint(m.Power, m.Volumes)
	}
	for _, v := range hypervisor.Volumes {
		all["disk "+v.ID] = v.GiB
	}
	disks, err := filepath.Glob(filepath.Join(l.data, "sim-backups", "*", "*", "*.qcow2"))
	l.must(err)
	archives, err := filepath.Glob(filepath.Join(l.data, "sim-backups", "*", "*", "*.tar"))
	l.must(err)
	for _, file := range append(disks, archives...) {
		all["backup "+filepath.Base(filepath.Dir(file))] = filepath.Base(file)
	}
	for id, content := range l.web.objects.Range {
		all[fmt.Sprint("web ", id)] = content
	}
	return all
}

// stored returns the resources of a project, or the operators' if it is empty.
func (l *lab) stored(project hcp.ProjectID) []resource.Resource {
	filter := persistence.ResourceFilter{Project: project, Page: persistence.Page{Limit: persistence.MaxLimit}}
	all, err := persistence.ResourcesOf(l.plane.store).ListResources(l.t.Context(), filter)
	l.must(err)
	return all
}

// settled returns the contents once the syncs are done that HCP would make in the background.
func (p *project) settled() contents {
	now := p.contents()
	if p.settledAt == p.requests {
		return now
	}
	p.settledAt = p.requests
	for id := range now {
		if hcp.IsID(hcp.KindVM, id) && now["machine "+id] == nil { // These are the ports of a deleted VM.
			p.must(p.plane.syncer.Sync(p.t.Context(), id))
		}
	}
	for _, r := range slices.Concat(p.stored(p.id), p.stored(p.id.System())) {
		p.must(p.plane.syncer.Sync(p.t.Context(), r.ID))
	}
	return p.contents()
}

func (c contents) filter(keep func(key string) bool) contents {
	kept := maps.Clone(c)
	maps.DeleteFunc(kept, func(key string, _ any) bool { return !keep(key) })
	return kept
}

// without returns the entries that other lacks.
func (c contents) without(other contents) contents {
	return c.filter(func(key string) bool { return other[key] == nil })
}

// differing returns the entries that other lacks, or has with another value.
func (c contents) differing(other contents) contents {
	return c.filter(func(key string) bool { return !reflect.DeepEqual(c[key], other[key]) })
}

// permissionsBeyond returns the permissions that other does not grant, by object. The ports of a VM that does not exist
// grant nothing, and neither does network.DeniedEgress, because the simulated provider denies no destination.
func (c contents) permissionsBeyond(other contents) map[string][]string {
	beyond := map[string][]string{}
	for id, object := range c {
		granting, isPermitting := object.(backend.Permitting)
		if !isPermitting || hcp.IsID(hcp.KindVM, id) && c["machine "+id] == nil {
			continue
		}
		for _, permission := range granting.Permissions() {
			was, has := other[id].(backend.Permitting)
			if permission != network.DeniedEgress && (!has || !slices.Contains(was.Permissions(), permission)) {
				beyond[id] = append(beyond[id], permission)
			}
		}
	}
	return beyond
}

// dataIn leaves out what HCP can derive from its store.
func dataIn(c contents) contents {
	return c.filter(func(key string) bool {
		sort, _, _ := strings.Cut(key, " ")
		return slices.Contains([]string{"machine", "disk", "backup"}, sort) || strings.HasPrefix(key, objectstore.BucketPrefix) ||
			isOfKind(shares.KindShare, key) || isOfKind(shares.KindSnapshot, key)
	})
}

func isOfKind(name, key string) bool { return hcp.IsID(hcp.IDKindOf(name), key) }

// uniquePart returns the end of an ID or a key, which is also in the names that providers derive from it.
func uniquePart(id string) string { return id[strings.LastIndexAny(id, "_ ")+1:] }

func (l *lab) expectUnchanged(before contents, cause string) {
	now := l.contents()
	was, is := before.differing(now), now.differing(before)
	l.expect(len(was)+len(is) == 0, "%s has changed the providers from %+v to %+v", cause, was, is)
}

func (l *lab) expectNoWider(before, after contents, cause string) {
	gained := after.permissionsBeyond(before)
	l.expect(len(gained) == 0, "%s has opened access: %v", cause, gained)
}
