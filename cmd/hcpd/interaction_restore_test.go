package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// story is what happens to one resource after the store's backup, and what must hold once that backup has been restored.
type story struct{ afterBackup, afterRestore func() }

// checkRestore restores an older store. That opens no access, removes no data, frees no address that is in use, and
// reports what it withholds. What is newer can be adopted.
func checkRestore(l *lab, k kind.Kind) {
	example := variant{Kind: k}
	stories := []story{changedLater(l.newProject(), example, false), changedLater(l.newProject(), example, true)}
	for _, v := range variantsOf(k) {
		stories = append(stories, deletedLater(l.newProject(), v))
	}
	stories = append(stories, createdLater(l.newProject(), example))
	if holdsData(k) {
		stories = append(stories, keptLater(l.newProject(), example))
	}

	backup, atBackup := filepath.Join(l.t.TempDir(), "backup"), l.contents()
	l.hcpd("backup", "create", backup)
	for _, s := range stories {
		s.afterBackup()
	}
	before := l.contents()
	deleted := dataIn(atBackup.without(before))
	l.must(l.stop())
	for _, b := range bucketsIn(deleted) { // The simulator would otherwise create it again, unlike a gateway.
		l.buckets.Lose(b.Name)
	}
	l.restore(backup)

	after := l.contents()
	l.expectNoWider(before, after, "the restore")
	removed, added := dataIn(before.without(after)), dataIn(after.without(before))
	l.expect(len(removed)+len(added) == 0, "the restore has removed %+v, and created %+v", removed, added)
	var withheld []string
	for _, w := range l.ok("GET", "/v1/ops/system/withheld", nil).resource["items"].([]any) {
		withheld = append(withheld, fmt.Sprint(w))
	}
	for id, permissions := range atBackup.without(deleted).permissionsBeyond(after) {
		for _, permission := range permissions {
			isReported := slices.ContainsFunc(withheld, func(w string) bool { return strings.Contains(w, id) && strings.Contains(w, permission) })
			l.expect(isReported, "%s lacks %q, and that is not reported as withheld: %v", id, permission, withheld)
		}
	}
	for _, s := range stories {
		s.afterRestore()
	}
	l.expectNoWider(before, l.contents(), "a request after the restore")
}

func (l *lab) hcpd(args ...string) {
	l.must(run(l.t.Context(), append(args, "--data", l.data), nil, io.Discard, io.Discard))
}

// restore replaces the store of a stopped node, leaves observe mode, and waits for the drift repair that follows.
func (l *lab) restore(backup string) {
	l.heldDeletes.Clear()
	l.hcpd("backup", "restore", backup, "--replace")
	l.start("--provider.drift-interval", "500ms")
	early := l.hcpctl("", "", "system orphans")
	l.expect(!early.succeeded && strings.Contains(early.all, "not_compared"), "the orphans pass for known before a scan: %s", early.all)
	l.ok("POST", "/v1/ops/system/resume", kind.Body{"reason": "test"})
	// A scan's repairs come before the end of the next.
	scannedTwice := regexp.MustCompile(`(?m)^hcp_provider_drift_scans_total\{.*\} ([2-9]|\d\d+)$`)
	l.await("drift repair has ended", func() bool {
		status, metrics := get(l.t, l.AdminURL+"/metrics")
		return status == http.StatusOK && len(scannedTwice.FindAllString(metrics, -1)) == len(l.providers)
	})
	l.await("the orphans are known", func() bool { return l.hcpctl("", "", "system orphans").succeeded })
}

// changedLater changes each switch, choice and optional reference. The descriptor does not say which of two values is
// the wider one, so a second story goes in the other direction.
func changedLater(p *project, v variant, isReversed bool) story {
	r := p.create(v)
	var forth, back []kind.Body
	for _, f := range v.Fields {
		value := r.created.resource[f.Name]
		switch {
		case f.ReadOnly || f.Immutable || f.Protects:
		case isJournaled(v.Kind) && f.Name == "disabled": // TestARestoreRevivesNothingThatWasRevoked has that.
		case f.Type == v1.FieldBoolean:
			forth, back = append(forth, kind.Body{f.Name: value != true}), append(back, kind.Body{f.Name: value == true})
		case f.Enum != nil:
			next := f.Enum[(slices.Index(f.Enum, fmt.Sprint(value))+1)%len(f.Enum)]
			forth, back = append(forth, kind.Body{f.Name: next}), append(back, kind.Body{f.Name: value})
		case f.Ref != "" && value != nil:
			forth, back = append(forth, kind.Body{f.Name: emptyValues()[f.Type]}), append(back, kind.Body{f.Name: value})
		}
	}
	change := func(bodies []kind.Body) {
		for _, body := range bodies {
			p.do("PATCH", r.path, body) // Not every combination is valid.
		}
		p.settled()
	}
	if isReversed {
		change(forth)
		forth = back
	}
	declared := p.declared()
	return story{
		afterBackup: func() {
			change(forth)
			p.rename(r, r.name+"-renamed")
		},
		afterRestore: func() {
			p.expect(p.declared() == declared, "the restored store has\n%sand the backup had\n%s", p.declared(), declared)
			p.ok("PATCH", r.path, kind.Body{"description": "restored"})
		},
	}
}

// isJournaled reports whether the revocation journal repeats the deletes of a kind.
func isJournaled(k kind.Kind) bool {
	return slices.Contains([]string{"key", "secret", "ssh-key", "subscription", "operator-subscription"}, k.Name)
}

func deletedLater(p *project, v variant) story {
	r := p.create(v)
	return story{
		afterBackup: func() { p.delete(r) },
		afterRestore: func() {
			if isJournaled(v.Kind) {
				p.expect(p.send("GET", r.path, nil).refusal != "", "the restore has undone its delete")
				return
			}
			p.ok("GET", r.path, nil)
			query := ""
			if v.ForcesParts { // Its members are gone, and can confirm nothing.
				query = "?force=true"
			}
			p.ok("DELETE", r.path+query, nil)
			left := r.own.without(r.own.without(p.settled()))
			p.expect(len(left) == 0, "its second delete has left %+v", left)
		},
	}
}

func createdLater(p *project, v variant) story {
	p.bodyOf(v) // What it refers to is in the backup.
	var r *item
	var held []resource.Address
	var declared string
	return story{
		afterBackup: func() {
			r = p.create(v)
			held, declared = p.heldAddresses(), declarationOf(p.ok("GET", r.path, nil))
		},
		afterRestore: func() {
			p.expect(p.send("GET", r.path, nil).refusal != "", "the restored store has a resource that is newer than the backup")
			removed := r.own.without(p.contents())
			p.require(len(removed) == 0, "the restore has removed %+v", removed)
			for key := range r.own {
				if !strings.HasPrefix(key, "web ") { // HCP cannot read the back end of a test kind.
					p.await("operators are told about "+key, func() bool { return strings.Contains(p.unknown(key), uniquePart(key)) })
				}
			}
			for _, a := range held {
				holders, err := p.plane.store.AddressesOf(p.t.Context(), a.Network, a.IP)
				p.expect(err == nil && len(holders) > 0, "%s can be given out again: %v", a.IP, err)
			}

			former := p.orphan(r.id)
			p.expect(former.Name == r.name && (v.OpsScope || former.Project == p.id), "it is listed as %+v", former)
			p.hcpctlOK("", "", "system adopt --yes "+r.id)
			adopted := declarationOf(p.ok("GET", r.path, nil))
			p.expect(adopted == declared, "it was adopted as %s, and it was %s", adopted, declared)
			removed = r.own.without(p.settled())
			p.expect(len(removed) == 0, "its adoption has removed %+v", removed)
			for _, o := range p.orphans() {
				p.expect(o.Parent != r.id, "its adoption has left the part %+v", o)
			}
		},
	}
}

func declarationOf(r reply) string {
	return fmt.Sprint(r.resource["id"], r.resource["name"], r.resource["generation"], r.resource["owner"], r.resource["created_at"])
}

// heldAddresses returns those of the project's resources and VMs, and of their parts.
func (p *project) heldAddresses() (held []resource.Address) {
	for _, project := range []hcp.ProjectID{p.id, p.id.System()} {
		for _, r := range p.stored(project) {
			held = append(held, r.Addresses...)
		}
		vms, err := p.plane.store.ListVMs(p.t.Context(), persistence.VMFilter{Project: project, Page: persistence.Page{Limit: 100}})
		p.must(err)
		for _, known := range vms {
			for _, nic := range known.VM.NICs {
				held = append(held, resource.Address{Network: nic.Network, IP: nic.IP()})
			}
		}
	}
	return held
}

// unknown returns the report in which operators find something that the store has no record of.
func (p *project) unknown(key string) string {
	if strings.HasPrefix(key, "backup ") {
		return p.hcpctlOK("", "", "backup-target import sim-backup --dry-run -o json "+p.name).stdout
	}
	return p.hcpctlOK("", "", "system orphans -o json").stdout
}

// keptLater has a delete that is unfinished in the backup. It may have been cancelled since, so it must not run again.
func keptLater(p *project, v variant) story {
	r := p.create(v)
	p.heldDeletes.Store(r.id, true)
	query := ""
	for _, b := range bucketsIn(r.own) { // Once its delete is accepted, any sync may remove a bucket that is empty.
		p.buckets.Fill(b.Name, objectstore.Usage{Bytes: 1, Objects: 1})
		query = "?force=true"
	}
	deletion := p.send("DELETE", r.path+query, nil)
	p.require(deletion.job != "", "its delete has no job: %s", deletion.text)
	return story{
		afterBackup: func() {},
		afterRestore: func() {
			ended, lost := p.finish(r.path, deletion), r.own.without(p.contents())
			p.expect(ended.failure == "database_restored" && len(lost) == 0, "a delete from the backup has removed %+v: %s", lost, ended.text)
		},
	}
}

func bucketsIn(c contents) (buckets []objectstore.Bucket) {
	for _, object := range c {
		if b, isBucket := object.(objectstore.Bucket); isBucket {
			buckets = append(buckets, b)
		}
	}
	return buckets
}
