package bulk

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/bulk"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

const bulkPath = rest.TenantPath + "/bulk"

func bulkRoutes() []rest.Route {
	one := bulkPath + "/{bulk}"
	ask := func(verb string, action auth.Action, summary string, body any, h rest.Handler) rest.Route {
		return rest.Route{
			ID:          "bulk." + verb,
			Method:      "POST",
			Path:        bulkPath + "/" + verb,
			Action:      action,
			Scope:       hcp.ScopeTenant,
			Audit:       rest.AuditOwn,
			CLI:         "vm " + verb,
			Summary:     summary,
			KeyRequired: true,
			Status:      http.StatusAccepted,
			Body:        body,
			Answer:      v1.Bulk{},
			Handle:      h,
		}
	}
	look := func(id, method, path string, action auth.Action, cli, summary string, h rest.Handler) rest.Route {
		return rest.Route{
			ID:      id,
			Method:  method,
			Path:    path,
			Action:  action,
			Scope:   hcp.ScopeTenant,
			CLI:     cli,
			Summary: summary,
			Answer:  v1.Bulk{},
			Handle:  h,
		}
	}
	wait := look("bulk.wait", "GET", one+"/wait", auth.JobGet, "bulk wait", "Wait for all jobs of a bulk operation to finish", waitBulk)
	wait.Waits, wait.Query = true, []rest.Param{{Name: "timeout", Type: "string", Doc: "How long to wait, from 0s to 60s. Defaults to 30s"}}
	cancel := look("bulk.cancel", "POST", one+"/cancel", auth.JobCancel, "bulk cancel", "Cancel all cancellable jobs of a bulk operation",
		cancelBulk)
	cancel.Audit, cancel.Status = rest.AuditOwn, http.StatusAccepted
	explain := look("bulk.explain", "GET", one+"/explain", auth.JobGet, "bulk explain",
		"Explain which VM a bulk operation is waiting for, or why one failed", explainBulk)
	explain.Answer = hcp.Explanation{}
	return []rest.Route{
		ask("create", auth.VMCreate, "Create multiple VMs", v1.CreateVMs{}, createVMs),
		ask("start", auth.VMStart, "Start multiple VMs", v1.PickVMs{}, bulkVerb("start")),
		ask("stop", auth.VMStop, "Stop multiple VMs", v1.StopVMs{}, stopVMs),
		ask("reboot", auth.VMReboot, "Reboot multiple VMs", v1.PickVMs{}, bulkVerb("reboot")),
		ask("delete", auth.VMDelete, "Delete multiple VMs", v1.DeleteVMs{}, deleteVMs),
		look("bulk.get", "GET", one, auth.JobGet, "bulk get", "Show a bulk operation and the result for each VM", getBulk),
		wait, explain, cancel,
	}
}

// createVMs makes VMs that differ in their names alone.
func createVMs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateVMs
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if in.Count > 1 && slices.ContainsFunc(slices.Collect(maps.Values(in.VM.Addresses)), func(ip string) bool { return ip != hcp.AutoAddress }) {
		return rest.Answer{}, rest.BadField("/vm/addresses", "repeated",
			"a static IP address can be assigned to only one VM; create the VMs individually, use auto, or omit the address")
	}
	items := make([]hcp.BulkItem, in.Count)
	for i := range items {
		items[i].Name = fmt.Sprintf("%s-%d", in.VM.Name, i+1)
	}
	return runBulk(s, c, resource.Create, items, func(item hcp.BulkItem) any {
		vm := in.VM
		vm.Name = item.Name
		return vm
	})
}

// bulkVerb is the handler of a verb without options.
func bulkVerb(verb string) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		var in v1.PickVMs
		if err := c.Decode(&in); err != nil {
			return rest.Answer{}, err
		}
		return bulkOf(s, c, in, verb, struct{}{})
	}
}

func stopVMs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.StopVMs
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return bulkOf(s, c, in.PickVMs, "stop", in.StopVM)
}

func deleteVMs(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.DeleteVMs
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return bulkOf(s, c, in.PickVMs, resource.Delete, map[string]bool{"now": in.Now, "delete_volumes": in.DeleteVolumes})
}

// bulkOf applies a verb to the selected VMs. All items have the same body.
func bulkOf(s *rest.Server, c *rest.Call, pick v1.PickVMs, verb string, body any) (rest.Answer, error) {
	items, err := picked(s, c, pick)
	if err != nil {
		return rest.Answer{}, err
	}
	return runBulk(s, c, verb, items, func(hcp.BulkItem) any { return body })
}

// picked are the VMs that are meant. A name without a VM is an item that is refused.
func picked(s *rest.Server, c *rest.Call, in v1.PickVMs) ([]hcp.BulkItem, error) {
	ways, isSearch := 0, len(in.Labels) > 0 || in.Filter != ""
	for _, given := range []bool{len(in.VMs) > 0, isSearch, in.FailedOf != ""} {
		if given {
			ways++
		}
	}
	if ways != 1 {
		return nil, rest.BadField("/vms", "one_way", "select VMs in exactly one way: with vms, with labels and filter, or with failed_of")
	}
	var items []hcp.BulkItem
	switch {
	case isSearch:
		where, err := c.ParseFilter(in.Filter, persistence.VMFields(), "/filter")
		if err != nil {
			return nil, err
		}
		if where == nil && in.Filter != "" { // blanks, as of a variable that was empty, would mean all
			return nil, rest.BadField("/filter", "malformed", "the filter has no condition")
		}
		all, err := searchVMs(s, c, persistence.VMFilter{
			Project: c.Project.ID,
			Labels:  in.Labels,
			Where:   where,
			Page:    persistence.Page{Limit: bulk.MaxItems + 1},
		})
		if err != nil {
			return nil, err
		}
		if len(all) > bulk.MaxItems {
			return nil, tooMany(bulk.MaxItems)
		}
		for _, k := range all {
			if k.VM.Lifecycle != hcp.LifecycleBinned && k.VM.Lifecycle != hcp.LifecycleDeleted {
				items = append(items, hcp.BulkItem{Name: k.VM.Name, VM: k.VM.ID})
			}
		}
	case in.FailedOf != "":
		b, err := bulkNamed(s, c, in.FailedOf)
		if err != nil {
			return nil, catalog.InField(err, "/failed_of")
		}
		progress, err := bulkReader(s, c).Read(c.Ctx, b)
		if err != nil {
			return nil, err
		}
		items = progress.FailedVMs()
	}
	seen := map[hcp.VMID]bool{}
	for _, name := range in.VMs {
		ref, err := c.Ref(name, "vm")
		var k hcp.Known
		if err == nil {
			k, err = c.FindVM(ref)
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
	most := bulk.MaxItems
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

func searchVMs(s *rest.Server, c *rest.Call, f persistence.VMFilter) ([]hcp.Known, error) {
	release, err := s.TakeSearchSlot(c)
	if err != nil {
		return nil, err
	}
	defer release()
	return s.Store.ListVMs(c.Ctx, f)
}

func tooMany(most int) error {
	return hcp.Errorf(hcp.CodeConflict, "too_many", "more than %d VMs match the selection; nothing was changed", most).
		WithHint("narrow the selection, or raise max (up to 200)")
}

func runBulk(s *rest.Server, c *rest.Call, verb string, items []hcp.BulkItem, bodyOf func(hcp.BulkItem) any) (rest.Answer, error) {
	submitter := &bulkItems{c: c}
	runner := bulk.Runner{Reader: bulkReader(s, c), VMs: submitter, IDs: s.IDs, Log: s.Log, Pace: newBulkPace(c).next, Commit: s.CommitOnce}
	op := bulk.Operation{Items: items, BodyOf: bodyOf,
		Request: resource.Request{
			Call:    c.HCPCall(),
			Org:     c.Project.Org,
			Project: c.Project.ID,
			Key:     c.Key,
			DryRun:  c.IsDryRun,
			Kind:    admission.KindVM,
			Verb:    verb,
		}}
	if c.IsDryRun {
		b, err := runner.DryRun(c.Ctx, op)
		return rest.Answer{Status: http.StatusOK, Body: bulk.Accepted(b)}, err
	}
	b, err := runner.Run(c.Ctx, op)
	if b.ID != "" {
		c.Target = bulk.LRN(b)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	if !b.AskedAt.IsZero() {
		progress, err := runner.Read(c.Ctx, b)
		return rest.Answer{Status: http.StatusAccepted, Body: progress.View, Replayed: true}, err
	}
	finished, err := bulk.Finished(b, *c.Key, c.Now())
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{finished}, Event: hcp.EventResourceCreated, Subject: c.Target,
		Status: http.StatusAccepted, Body: bulk.Accepted(b), Refused: submitter.refused})
}
