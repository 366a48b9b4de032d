package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/admission"
	"github.com/lotuscloud/hcp/internal/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	bulkPath = tenantPath + "/bulk"
	// mostInBulk bounds the items of one call; v1 says the same.
	mostInBulk = 200
	// bulkAtOnce is how many items of one call are on their way to owners at a time.
	bulkAtOnce = 16
)

func bulkRoutes() []Route {
	one := bulkPath + "/{bulk}"
	ask := func(verb string, action auth.Action, summary string, body any, h func(*Server, *call) (answer, error)) Route {
		return Route{ID: "bulk." + verb, Method: "POST", Path: bulkPath + "/" + verb, Action: action, Scope: hcp.ScopeTenant, Audit: AuditOwn, CLI: "vm " + verb,
			Summary: summary, KeyRequired: true, Status: http.StatusAccepted, Body: body, Answer: v1.Bulk{}, handle: h}
	}
	look := func(id, method, path string, action auth.Action, cli, summary string, h func(*Server, *call) (answer, error)) Route {
		return Route{ID: id, Method: method, Path: path, Action: action, Scope: hcp.ScopeTenant, CLI: cli, Summary: summary, Answer: v1.Bulk{}, handle: h}
	}
	wait := look("bulk.wait", "GET", one+"/wait", auth.JobGet, "bulk wait", "Wait for all jobs of a bulk operation to finish", (*Server).waitBulk)
	wait.Waits, wait.Query = true, []Param{{Name: "timeout", Type: "string", Doc: "How long to wait, from 0s to 60s. Defaults to 30s"}}
	cancel := look("bulk.cancel", "POST", one+"/cancel", auth.JobCancel, "bulk cancel", "Cancel all cancellable jobs of a bulk operation", (*Server).cancelBulk)
	cancel.Audit, cancel.Status = AuditOwn, http.StatusAccepted
	return []Route{
		ask("create", auth.VMCreate, "Create multiple VMs", v1.CreateVMs{}, (*Server).createVMs),
		ask("start", auth.VMStart, "Start multiple VMs", v1.PickVMs{}, bulkVerb(hcp.VerbStart)),
		ask("stop", auth.VMStop, "Stop multiple VMs", v1.StopVMs{}, (*Server).stopVMs),
		ask("reboot", auth.VMReboot, "Reboot multiple VMs", v1.PickVMs{}, bulkVerb(hcp.VerbReboot)),
		ask("delete", auth.VMDelete, "Delete multiple VMs", v1.DeleteVMs{}, (*Server).deleteVMs),
		look("bulk.get", "GET", one, auth.JobGet, "bulk get", "Show a bulk operation and the result for each VM", (*Server).getBulk),
		wait, cancel,
	}
}

// createVMs makes VMs that differ in their names alone.
func (s *Server) createVMs(c *call) (answer, error) {
	var in v1.CreateVMs
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if in.Count > 1 && len(in.VM.Addresses) > 0 {
		return answer{}, badField("/vm/addresses", "repeated", "a static IP address can be assigned to only one VM; create the VMs individually, or omit the address")
	}
	items := make([]hcp.BulkItem, in.Count)
	for i := range items {
		items[i].Name = fmt.Sprintf("%s-%d", in.VM.Name, i+1)
	}
	return s.bulk(c, hcp.VerbCreate, items, func(one *call, it hcp.BulkItem) (answer, error) {
		vm := in.VM
		vm.Name, vm.Networks, vm.Labels, vm.SSHKeys = it.Name, slices.Clone(vm.Networks), maps.Clone(vm.Labels), slices.Clone(vm.SSHKeys)
		return s.create(one, vm)
	})
}

// bulkVerb is the handler of a verb without options.
func bulkVerb(v hcp.Verb) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		var in v1.PickVMs
		if err := c.decode(&in); err != nil {
			return answer{}, err
		}
		return s.bulkOf(c, in, hcp.Command{Verb: v})
	}
}

func (s *Server) stopVMs(c *call) (answer, error) {
	var in v1.StopVMs
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.bulkOf(c, in.PickVMs, hcp.Command{Verb: hcp.VerbStop, Stop: admission.StopOptions(in.StopVM)})
}

func (s *Server) deleteVMs(c *call) (answer, error) {
	var in v1.DeleteVMs
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	way := hcp.DeleteVM{Retention: c.project.Retention(), DropVolumes: in.DeleteVolumes}
	if in.Now {
		way.Retention = 0
	}
	return s.bulkOf(c, in.PickVMs, hcp.Command{Verb: hcp.VerbDelete, Delete: &way})
}

// bulkOf sends the command for each VM that is meant.
func (s *Server) bulkOf(c *call, pick v1.PickVMs, cmd hcp.Command) (answer, error) {
	items, err := s.picked(c, pick)
	if err != nil {
		return answer{}, err
	}
	return s.bulk(c, cmd.Verb, items, func(one *call, it hcp.BulkItem) (answer, error) {
		k, err := one.findVM(string(it.VM))
		if err != nil {
			return answer{}, err
		}
		one.target = hcp.LRNOfVM(k.VM.Region, k.VM.Project, k.VM.ID)
		cmd := cmd
		cmd.Cluster, cmd.VM = k.VM.Cluster, k.VM.ID
		return s.accept(one, cmd)
	})
}

// picked are the VMs that are meant. A name without a VM is an item that is refused.
func (s *Server) picked(c *call, in v1.PickVMs) ([]hcp.BulkItem, error) {
	ways, isSearch := 0, len(in.Labels) > 0 || in.Filter != ""
	for _, given := range []bool{len(in.VMs) > 0, isSearch, in.FailedOf != ""} {
		if given {
			ways++
		}
	}
	if ways != 1 {
		return nil, badField("/vms", "one_way", "select VMs in exactly one way: with vms, with labels and filter, or with failed_of")
	}
	var items []hcp.BulkItem
	switch {
	case isSearch:
		where, err := c.parseFilter(in.Filter, persistence.VMFields(), "/filter")
		if err != nil {
			return nil, err
		}
		if where == nil && in.Filter != "" { // blanks, as of a variable that was empty, would mean all
			return nil, badField("/filter", "malformed", "the filter has no condition")
		}
		all, err := s.searchVMs(c, persistence.VMFilter{Project: c.project.ID, Labels: in.Labels, Where: where, Page: persistence.Page{Limit: mostInBulk + 1}})
		if err != nil {
			return nil, err
		}
		if len(all) > mostInBulk {
			return nil, tooMany(mostInBulk)
		}
		for _, k := range all {
			if k.VM.Lifecycle != hcp.LifecycleBinned && k.VM.Lifecycle != hcp.LifecycleDeleted {
				items = append(items, hcp.BulkItem{Name: k.VM.Name, VM: k.VM.ID})
			}
		}
	case in.FailedOf != "":
		r, err := s.bulkNamed(c, in.FailedOf)
		if err != nil {
			return nil, catalog.InField(err, "/failed_of")
		}
		v, err := s.bulkView(c, r.Value)
		if err != nil {
			return nil, err
		}
		for _, it := range v.Items {
			if isFinal, isGood := it.State.Outcome(); isFinal && !isGood && it.VM != "" {
				items = append(items, hcp.BulkItem{Name: it.Name, VM: it.VM})
			}
		}
	}
	seen := map[hcp.VMID]bool{}
	for _, name := range in.VMs {
		ref, err := c.ref(name, "vm")
		var k hcp.Known
		if err == nil {
			k, err = c.findVM(ref)
		}
		switch {
		case hcp.IsCode(err, hcp.CodeNotFound), hcp.IsCode(err, hcp.CodeInvalidRequest):
			items = append(items, hcp.BulkItem{Name: name, Fault: hcp.AsError(err).Fault()})
		case err != nil:
			return nil, err
		case !seen[k.VM.ID]:
			seen[k.VM.ID] = true
			items = append(items, hcp.BulkItem{Name: k.VM.Name, VM: k.VM.ID})
		}
	}
	most := mostInBulk
	if in.Max > 0 {
		most = in.Max
	}
	switch {
	case len(items) == 0:
		return nil, hcp.Errorf(hcp.CodeNotFound, "none_meant", "no VM matches the selection")
	case len(items) > most:
		return nil, tooMany(most)
	}
	return items, nil
}

func (s *Server) searchVMs(c *call, f persistence.VMFilter) ([]hcp.Known, error) {
	release, err := s.takeSearchSlot(c)
	if err != nil {
		return nil, err
	}
	defer release()
	return s.Store.ListVMs(c.ctx, f)
}

func tooMany(most int) error {
	return hcp.Errorf(hcp.CodeConflict, "too_many", "more than %d VMs match the selection; nothing was changed", most).
		WithHint("narrow the selection, or raise max (up to 200)")
}

// bulk asks for each item, as a call of its own would, and answers with what became of
// them. The record with the items stands first. Each item has a key that is made of the
// record's id, so that whoever repeats a call that was cut asks for nothing twice.
func (s *Server) bulk(c *call, verb hcp.Verb, items []hcp.BulkItem, ask func(*call, hcp.BulkItem) (answer, error)) (answer, error) {
	if c.isDryRun {
		return s.tryBulk(c, verb, items, ask)
	}
	name := bulkName(*c.key)
	b := hcp.Bulk{ID: id[hcp.BulkID](s, hcp.KindBulk), Verb: verb, Project: c.project.ID, By: c.identity.Subject, Fingerprint: c.key.Fingerprint, Items: items, CreatedAt: c.now()}
	b, isNew, err := s.beginBulk(c, name, b)
	if err != nil {
		return answer{}, err
	}
	c.target = lrnOfBulk(b)
	if !b.AskedAt.IsZero() {
		v, err := s.bulkView(c, b)
		return answer{status: http.StatusAccepted, body: v, replayed: true}, err
	}
	refused := make([]*hcp.AuditRecord, len(b.Items))
	slots, pace := make(chan struct{}, bulkAtOnce), newBulkPace(c)
	var all sync.WaitGroup
	for i := range b.Items {
		if b.Items[i].Fault != nil {
			continue
		}
		slots <- struct{}{}
		done := pace.next()
		all.Go(func() {
			defer func() { done(); <-slots }()
			refused[i] = s.askItem(c, &b, i, isNew, ask)
		})
	}
	all.Wait()
	if c.ctx.Err() != nil { // what was not asked for is not refused
		return answer{}, hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out before all VMs were submitted").WithHint(repeatHint).WithCause(c.ctx.Err())
	}
	for _, it := range b.Items {
		if f := it.Fault; f != nil && f.Reason == hcp.ReasonSuperseded { // The other request reports the results.
			return answer{}, hcp.Errorf(f.Code, f.Reason, "%s", f.Message).WithHint(f.Hint)
		}
	}
	b.AskedAt = c.now()
	rec, err := record(persistence.RecordBulk, string(b.ID), name, string(b.Project), 1, b)
	if err != nil {
		return answer{}, err
	}
	ch := change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceCreated, subject: c.target, status: http.StatusAccepted,
		body: viewOfBulk(b, func(hcp.BulkItem) (hcp.BulkItemState, *hcp.Fault) { return hcp.BulkItemState(hcp.JobQueued), nil })}
	for _, row := range refused {
		if row != nil {
			ch.refused = append(ch.refused, *row)
		}
	}
	return s.commit(c, ch)
}

// tryBulk judges one item after the other as a call of its own. Those to be made take room
// and quota behind each other, as if each had been made.
func (s *Server) tryBulk(c *call, verb hcp.Verb, items []hcp.BulkItem, ask func(*call, hcp.BulkItem) (answer, error)) (answer, error) {
	b := hcp.Bulk{ID: id[hcp.BulkID](s, hcp.KindBulk), Verb: verb, Project: c.project.ID, By: c.identity.Subject, Items: items, CreatedAt: c.now()}
	for i := range b.Items {
		if b.Items[i].Fault != nil {
			continue
		}
		if s.askItem(c, &b, i, true, ask); b.Items[i].Fault == nil {
			c.ahead++
		}
		if c.ctx.Err() != nil {
			return answer{}, hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out before all VMs were validated").WithHint("select fewer VMs").WithCause(c.ctx.Err())
		}
	}
	return ok(viewOfBulk(b, func(hcp.BulkItem) (hcp.BulkItemState, *hcp.Fault) { return hcp.BulkItemState(hcp.JobQueued), nil }))
}

// beginBulk stores the record, or finds the one that an earlier delivery of the call left.
func (s *Server) beginBulk(c *call, name string, b hcp.Bulk) (_ hcp.Bulk, isNew bool, err error) {
	rec, err := record(persistence.RecordBulk, string(b.ID), name, string(b.Project), 0, b)
	if err != nil {
		return b, false, err
	}
	err = s.commitOnce(c.ctx, persistence.Commit{Records: []persistence.RecordChange{rec}, CheckKey: c.key})
	if r, stands := persistence.RefusalOf(err); !stands || r.Kind == persistence.RefusedSuperseded {
		return b, true, err
	}
	old, err := s.Store.GetRecord(c.ctx, persistence.RecordBulk, name)
	if err != nil {
		return b, false, err
	}
	if b, err = decoded[hcp.Bulk](old); err == nil && b.Fingerprint != c.key.Fingerprint {
		err = hcp.Errorf(hcp.CodeIdempotencyKeyReused, "idempotency_key_reused", "the idempotency key was already used for a different request")
	}
	return b, false, err
}

// bulkName is the name of the bulk record that belongs to an idempotency key.
func bulkName(key hcp.IdempotencyKey) string {
	sum := sha256.Sum256([]byte(key.Principal + "\n" + key.Path + "\n" + key.Key))
	return catalog.NameInProject(key.Project, hex.EncodeToString(sum[:]))
}

// itemKey is of no caller: theirs have no space.
func itemKey(b hcp.Bulk, path string, i int) hcp.IdempotencyKey {
	return hcp.IdempotencyKey{Principal: b.By, Project: b.Project, Method: http.MethodPost, Path: path, Key: fmt.Sprintf("bulk %s %d", b.ID, i),
		Fingerprint: b.Fingerprint, RefusalSeen: hcp.NoRefusalSeen}
}

func pathOfBulk(b hcp.Bulk) string {
	return "/v1/projects/" + string(b.Project) + "/bulk/" + string(b.ID)
}

func lrnOfBulk(b hcp.Bulk) string {
	return hcp.LRN{Service: hcp.ServiceCompute, Project: b.Project, Type: "bulk", ID: string(b.ID)}.String()
}

// item is a call about one VM of many. It has a request id and an audit row of its own; the
// trace is the same.
func (c *call) item() call {
	one := *c
	one.requestID, one.within, one.key, one.target = id[hcp.RequestID](c.s, hcp.KindRequest), c.requestID, nil, ""
	return one
}

// askItem notes the answer of one item, and returns the audit row of its refusal.
func (s *Server) askItem(c *call, b *hcp.Bulk, i int, isNew bool, ask func(*call, hcp.BulkItem) (answer, error)) (refused *hcp.AuditRecord) {
	it, one, key := &b.Items[i], c.item(), itemKey(*b, pathOfBulk(*b), i)
	if !c.isDryRun {
		one.key = &key
	}
	refuse := func(err error) *hcp.AuditRecord {
		e := publicError(&one, err)
		it.Fault = e.Fault()
		row := one.auditRow(string(e.Code), e.Code.Entry().Status)
		return &row
	}
	defer func() {
		if p := recover(); p != nil {
			s.Log.Error("bulk operation item panicked", slog.Any("panic", p), slog.String("request_id", string(c.requestID)), slog.String("stack", string(debug.Stack())))
			refused = refuse(hcp.Errorf(hcp.CodeInternal, "panic", "an unexpected internal error occurred"))
		}
	}()
	if !isNew {
		if found, err := s.answeredItem(&one, &key, it); found || err != nil {
			return nil // on an error the call itself is out of time or store
		}
	}
	a, err := ask(&one, *it)
	if err != nil && !c.isDryRun && isFinalRefusal(publicError(&one, err)) {
		accepted, storeErr := s.refuseKey(c.ctx, key, persistence.Commit{})
		if accepted != nil {
			it.VM, it.Job = accepted.VM, accepted.Job
			return nil
		}
		err = cmp.Or(storeErr, err)
	}
	if err != nil {
		return refuse(err)
	}
	if c.isDryRun { // there is no job
		return nil
	}
	var said struct {
		VM  hcp.VMID  `json:"resource_id"`
		Job hcp.JobID `json:"job_id"`
	}
	if err := unmarshalAnswer(hcp.Answer{Body: a.raw}, &said); err != nil {
		return refuse(err)
	}
	it.VM, it.Job = said.VM, said.Job
	return nil
}

// answeredItem takes over what the item's command was answered before.
func (s *Server) answeredItem(c *call, key *hcp.IdempotencyKey, it *hcp.BulkItem) (found bool, err error) {
	rec, err := s.findKey(c, key)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	it.VM, it.Job, it.Fault = rec.VM, rec.Job, nil
	return true, nil
}
