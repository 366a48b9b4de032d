package api

import (
	"errors"
	"hash/fnv"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// theVM resolves {vm}: id, name or LRN within the project. A VM whose deletion is
// done is not there any more; only its history and its jobs are.
func (c *call) theVM() (hcp.Known, error) {
	k, err := c.anyVM()
	if err == nil && k.VM.Lifecycle == hcp.LifecycleDeleted {
		return hcp.Known{}, hcp.NotFound("VM")
	}
	return k, err
}

// anyVM is theVM with those that are deleted.
func (c *call) anyVM() (hcp.Known, error) {
	ref, err := c.paramRef("vm", "vm")
	if err != nil {
		return hcp.Known{}, err
	}
	k, err := c.findVM(ref)
	if err == nil {
		c.target = hcp.LRNOfVM(k.VM.Region, k.VM.Project, k.VM.ID)
	}
	return k, err
}

// findVM takes an id or a name. A name is free from the moment a delete is accepted;
// until another VM has it, who only reads finds the one that is on its way out.
func (c *call) findVM(ref string) (hcp.Known, error) {
	k, err := c.s.Store.GetVM(c.ctx, c.project.ID, ref)
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		c.foundVM = &k
		return k, err
	}
	if c.method == http.MethodGet && c.project.ID != "" && !hcp.IsID(hcp.KindVM, ref) {
		leaving, err := c.s.Store.ListVMs(c.ctx, persistence.VMFilter{Project: c.project.ID, Name: ref, Page: persistence.Page{Limit: 1}})
		if err != nil {
			return hcp.Known{}, err
		}
		if len(leaving) > 0 {
			return leaving[0], nil
		}
	}
	return k, hcp.NotFound("VM")
}

func (s *Server) getVM(c *call) (answer, error) {
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	view := k.View()
	tag := etag(k)
	if none := c.http.Get("If-None-Match"); none != "" && !c.route.Mutates() && matches(none, tag) {
		return answer{status: 304, etag: tag}, nil
	}
	return answer{status: 200, body: view, etag: tag, generation: k.VM.Generation}, nil
}

// etag is the generation, and behind it a mark of what the hypervisor shows:
// that changes without a generation, and a 304 must not hide it. If-Match looks
// at the generation alone.
func etag(k hcp.Known) string {
	g := strconv.FormatInt(k.VM.Generation, 10)
	if k.Observed == nil && k.Reachable() {
		return `"` + g + `"`
	}
	h := fnv.New32a()
	view := k.View()
	h.Write([]byte(view.Power + "|" + hcp.Power(view.State)))
	for _, a := range view.Addresses {
		h.Write([]byte("|" + a.IP))
	}
	if view.Observed != nil {
		h.Write(strconv.AppendInt(nil, view.Observed.ObservedAt.UnixMicro(), 10))
	}
	return `"` + g + "-" + strconv.FormatUint(uint64(h.Sum32()), 36) + `"`
}

// matches compares weakly, as If-None-Match wants it.
func matches(header, tag string) bool {
	for part := range strings.SplitSeq(header, ",") {
		part = strings.TrimSpace(part)
		if part == "*" || strings.TrimPrefix(part, "W/") == tag {
			return true
		}
	}
	return false
}

func (s *Server) listVMs(c *call) (answer, error) {
	f, filter, err := s.vmFilter(c)
	if err != nil {
		return answer{}, err
	}
	if a, err := s.cachedVMPage(c, f, filter); !errors.Is(err, errors.ErrUnsupported) {
		return a, err
	}
	rows, err := s.Store.ListVMs(c.ctx, f)
	if err != nil {
		return answer{}, err
	}
	return paged(c, filter, rows, f.Page.Limit, positionIn(f.Order), hcp.Known.View)
}

// positionIn is the place of a VM in a list of that order.
func positionIn(order persistence.Order) func(hcp.Known) persistence.Position {
	return func(k hcp.Known) persistence.Position {
		return positionOf(order, k.VM.CreatedAt, string(k.VM.ID), k.VM.Name)
	}
}

// vmFilter is what the caller asks for, and the same in canonical form.
func (s *Server) vmFilter(c *call) (persistence.VMFilter, string, error) {
	filter := c.filter()
	f := persistence.VMFilter{Name: c.word("name"), State: hcp.State(c.query.Get("state")), Lifecycle: hcp.Lifecycle(c.query.Get("lifecycle")),
		WithDeleted: c.query.Get("deleted") == "true" || c.query.Get("state") == string(hcp.StateDeleted) || c.query.Get("lifecycle") == string(hcp.LifecycleDeleted)}
	if utf8.RuneCountInString(f.Name) > hcp.MaxNameLength {
		return f, "", badQuery("name", "too_long", "a name can be at most 128 characters")
	}
	if err := c.idsOf(map[string]*string{"zone": (*string)(&f.Zone), "project": (*string)(&f.Project), "org": (*string)(&f.Org),
		"cluster": (*string)(&f.Cluster)}); err != nil {
		return f, "", err
	}
	if c.project.ID != "" {
		f.Project = c.project.ID
	}
	var err error
	if f.Labels, err = c.labelSelector(); err != nil {
		return f, "", err
	}
	if f.Where, f.Order, err = c.search(persistence.VMFields()); err != nil {
		return f, "", err
	}
	f.Page, err = c.page(filter)
	return f, filter, err
}

func (s *Server) vmHistory(c *call) (answer, error) {
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	return s.historyOf(c, k.VM.ID)
}

// historyOf lists the events of a VM or of a resource of a registered kind.
func (s *Server) historyOf(c *call, id hcp.VMID) (answer, error) {
	filter := string(id)
	page, err := c.page(filter)
	if err != nil {
		return answer{}, err
	}
	var before int64
	if page.After != nil {
		before = page.After.CreatedAt.UnixMicro()
	}
	events, err := s.Store.VMHistory(c.ctx, id, before, page.Limit)
	if err != nil {
		return answer{}, err
	}
	// An imported resource may have been in another project before.
	isForeign := func(e hcp.Event) bool { return c.project.ID != "" && e.Project != "" && e.Project != c.project.ID }
	if i := slices.IndexFunc(events, isForeign); i >= 0 {
		events = events[:i]
	}
	return paged(c, filter, events, page.Limit, func(e hcp.Event) persistence.Position {
		return persistence.Position{CreatedAt: time.UnixMicro(e.N)} // the order of insertion is all of it
	}, v1.EventView)
}
