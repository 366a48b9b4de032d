package sqlstore

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Prepared is a commit with its bodies rendered. Preparing happens on the
// caller's time, so that the one writer only writes. It shares nothing that the
// caller may change afterwards, but for slices and maps the contract hands over.
type Prepared struct {
	persistence.Commit
	vm           hcp.VM // copy of *Commit.VM
	vmBody       string
	cluster      hcp.Cluster
	clBody       string
	resourceBody string
	jobs         []jobRow
	events       []eventRow
	audit        []auditRow
	opened       []openRow
	spawn        *Prepared
	encoding     encoding

	holds, claimed int // of the caller's own, before a refill
}

type openRow struct {
	requestID hcp.RequestID
	until     int64
	body      string
}

type jobRow struct {
	hcp.Job
	body    string
	wake    int64
	hasWake bool
}

type eventRow struct {
	kind    hcp.EventType
	time    int64
	project hcp.ProjectID
	vm      hcp.VMID
	body    string
}

type auditRow struct {
	time      int64
	id        hcp.AuditID
	kind      hcp.AuditKind
	actor     string
	action    string
	project   hcp.ProjectID
	requestID hcp.RequestID
	body      string
	stored    string // the body in the commit's encoding
}

// Inserts reports whether the commit brings its actor's row into being.
func (p *Prepared) Inserts() bool {
	return p.Actor.Kind != persistence.ActorNone && p.Epoch == 0 && p.Seq == 0
}

// claims reports whether the commit makes a node the holder of a cluster.
func (p *Prepared) claims() bool {
	return p.Actor.Kind == persistence.ActorCluster && p.Holder.Node != "" && (p.Claim || p.Inserts())
}

// Prepare checks the shape of a commit and renders it. An error means that the
// commit can never be applied.
func Prepare(c persistence.Commit) (*Prepared, error) { return plainRows.prepare(c) }

func (enc encoding) prepare(c persistence.Commit) (*Prepared, error) {
	p := &Prepared{Commit: c, encoding: enc}
	if err := p.checkShape(); err != nil {
		return nil, err
	}
	var err error
	if c.VM != nil {
		p.vm = *c.VM
		if p.vmBody, err = enc.render(c.VM); err != nil {
			return nil, err
		}
	}
	if c.Cluster != nil {
		p.cluster = *c.Cluster
		if p.clBody, err = render(c.Cluster); err != nil {
			return nil, err
		}
	}
	if c.Resource != nil {
		p.Resource = new(*c.Resource)
		if p.resourceBody, err = render(c.Resource); err != nil {
			return nil, err
		}
	}
	if c.Spawn != nil {
		if p.spawn, err = enc.prepare(*c.Spawn); err != nil {
			return nil, err
		}
	}
	for i := range c.Jobs {
		row := jobRow{Job: c.Jobs[i]}
		if row.body, err = enc.render(&c.Jobs[i]); err != nil {
			return nil, err
		}
		if at, ok := c.Wake[row.ID]; ok {
			row.wake, row.hasWake = micros(at), true
		}
		p.jobs = append(p.jobs, row)
	}
	for i := range c.Events {
		e := c.Events[i]
		e.Seq, e.Pos = 0, 0
		row := eventRow{kind: e.Type, time: micros(e.Time), project: e.Project, vm: e.VM}
		if c.Resource != nil {
			row.vm = hcp.VMID(c.Resource.ID)
		}
		if row.body, err = enc.render(&e); err != nil {
			return nil, err
		}
		p.events = append(p.events, row)
	}
	for i := range c.Audit {
		a := &c.Audit[i]
		row := auditRow{micros(a.Time), a.ID, a.Kind, a.Actor, a.Action, a.Project, a.RequestID, "", ""}
		if row.body, err = render(a); err != nil {
			return nil, err
		}
		row.stored = enc.pack([]byte(row.body))
		p.audit = append(p.audit, row)
	}
	for _, o := range c.Opened {
		row := openRow{requestID: o.Record.RequestID, until: micros(o.Until)}
		if row.body, err = render(o); err != nil {
			return nil, err
		}
		p.opened = append(p.opened, row)
	}
	p.Holds = slices.Clone(c.Holds)
	p.Claims = slices.Clone(c.Claims)
	p.holds, p.claimed = len(p.Holds), len(p.Claims)
	p.Groups = slices.Clone(c.Groups)
	p.Addresses = slices.Clone(c.Addresses)
	p.GPUs = slices.Clone(c.GPUs)
	if c.Key != nil {
		key := *c.Key
		if len(key.Body) > 0 {
			key.Body = []byte(enc.pack(key.Body))
		}
		p.Key = &key
	}
	return p, nil
}

func (p *Prepared) checkShape() error {
	if p.Resource != nil && p.Actor.Kind != persistence.ActorResource {
		return malformed("a commit of another actor contains a resource")
	}
	if s := p.Spawn; s != nil && (s.Resource == nil || s.Seq != 0 || len(s.Holds)+len(s.Claims) > 0) || len(p.Loans) > 0 && p.VM == nil {
		return malformed("a commit spawns something other than a new resource, or has loans without a VM")
	}
	if len(p.GPUs) > 0 && p.Actor.Kind != persistence.ActorVM {
		return malformed("a commit of another actor than a VM claims GPUs")
	}
	switch p.Actor.Kind {
	case persistence.ActorResource:
		if err := p.checkResourceShape(); err != nil {
			return err
		}
	case persistence.ActorVM:
		switch {
		case p.Actor.ID == "":
			return malformed("a VM commit has no VM ID")
		case p.VM != nil && string(p.VM.ID) != p.Actor.ID:
			return malformed("a VM commit contains a different VM")
		case p.VM == nil && p.Inserts():
			return malformed("a VM is inserted without its row")
		case p.Cluster != nil:
			return malformed("a VM commit contains a cluster")
		}
	case persistence.ActorCluster:
		switch {
		case p.Actor.ID == "":
			return malformed("a cluster commit has no cluster ID")
		case p.Cluster != nil && string(p.Cluster.ID) != p.Actor.ID:
			return malformed("a cluster commit contains a different cluster")
		case p.Cluster == nil && p.Inserts():
			return malformed("a cluster is inserted without its row")
		case p.VM != nil || p.Turn != nil || len(p.Jobs) > 0:
			return malformed("a cluster commit contains VM rows")
		}
	case persistence.ActorNone:
		if p.VM != nil || p.Turn != nil || p.Cluster != nil || len(p.Jobs) > 0 || p.Claim || p.Epoch != 0 || p.Seq != 0 {
			return malformed("a commit without an actor contains actor rows")
		}
	default:
		return malformed("unknown actor kind")
	}
	if p.Epoch < 0 || p.Seq < 0 {
		return malformed("an epoch or a sequence is negative")
	}
	for i := range p.Jobs {
		if string(p.Jobs[i].VM) != p.Actor.ID || p.Jobs[i].ID == "" {
			return malformed("a commit contains a job of a different VM")
		}
	}
	if p.Refill != nil && len(p.Records) > 0 {
		return malformed("a commit that refills a reservation changes records")
	}
	return p.checkLedgerShape()
}

func (p *Prepared) checkLedgerShape() error {
	for _, h := range p.Holds {
		if h.VM == "" {
			return malformed("a quota reservation has no VM")
		}
		seen := map[hcp.QuotaScope]bool{}
		for _, s := range h.Subjects {
			if seen[s.Scope] || s.ID == "" || (s.Scope != hcp.QuotaOrg && s.Scope != hcp.QuotaProject && s.Scope != hcp.QuotaUser) {
				return malformed("a quota reservation has an invalid set of subjects")
			}
			seen[s.Scope] = true
		}
		for r, n := range h.Amounts {
			if n < 0 || p.Resource == nil && p.Spawn == nil && !slices.Contains(hcp.QuotaResources(), r) {
				return malformed("a quota reservation has a negative amount or an unknown resource")
			}
		}
		if len(h.Amounts) > 0 && len(h.Subjects) == 0 {
			return malformed("a quota reservation has no subject")
		}
	}
	for _, c := range p.Claims {
		if c.VM == "" || c.Cluster == "" || !(hcp.Sizes{}).Fits(c.Sizes) {
			return malformed("a capacity claim has no VM, no cluster or a negative size")
		}
	}
	for _, l := range p.Limits {
		if l.Subject.ID == "" || !l.Limit.Unlimited && l.Limit.Max < 0 {
			return malformed("a limit has no subject or is negative")
		}
	}
	return nil
}

// wakeOf is when a job wants its actor: never once it is final.
func (j jobRow) wakeOf(fallback time.Time) int64 {
	switch {
	case j.State.Final():
		return 0
	case j.hasWake:
		return j.wake
	}
	return micros(fallback)
}
