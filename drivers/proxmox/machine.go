package proxmox

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// machine is where one was found, and its configuration as it was then.
type machine struct {
	node, id string
	conf     config
	// other is what the cluster calls something that has the id and is no virtual
	// machine: a container.
	other string
	// blockers names the running tasks that may hold the lock in conf.
	blockers string
}

func (m *machine) ref() hcp.ProviderRef { return hcp.ProviderRef{ID: m.id, Host: m.node} }

func (m *machine) path(rest ...string) string { return vmPath(m.node, m.id, rest...) }

func (d *Driver) readConfig(ctx context.Context, node, id string) (*machine, error) {
	m := &machine{node: node, id: id, conf: config{}}
	if err := d.api.get(ctx, m.path("config"), url.Values{"current": {"1"}}, &m.conf); err != nil {
		return nil, err
	}
	return m, nil
}

// locate finds the machine of a ref: on its node, or wherever it went. nil without
// error means that no node of the cluster has anything under this id. The errors are
// those of reads.
func (d *Driver) locate(ctx context.Context, ref hcp.ProviderRef) (m *machine, err error) {
	defer func() {
		if m != nil && m.conf.isLocked() {
			m.blockers = d.api.blockingTasks(ctx, m.node, m.id, string(m.conf["lock"]))
		}
	}()
	if d.api.done.Err() != nil {
		return nil, fail(&linkError{what: "the driver is closed", err: context.Canceled}, opRead)
	}
	if _, ok := checkID(ref.ID); !ok {
		return nil, hcp.NotFound("VM on the hypervisor") // no cluster can have it
	}
	var silent error
	if ref.Host != "" {
		m, err := d.readConfig(ctx, ref.Host, ref.ID)
		switch {
		case err == nil:
			return m, nil
		case isNodeAway(err):
			silent = err // it may have been moved off a dead node
		case !isMissing(err, ref.ID):
			return nil, fail(err, opRead)
		}
	}
	isFree, err := d.isFree(ctx, ref.ID)
	if err != nil {
		return nil, fail(err, opRead)
	}
	if isFree {
		if silent != nil && !d.isQuorate(ctx) {
			return nil, fail(silent, opRead) // a node that was cut off knows only what was before
		}
		return nil, nil
	}
	list, err := d.resources(ctx, "vm")
	if err != nil {
		return nil, fail(err, opRead)
	}
	for _, r := range list {
		if string(r.VMID) != ref.ID {
			continue
		}
		if r.Type != "qemu" {
			return &machine{node: r.Node, id: ref.ID, other: r.Type, conf: config{"name": word(r.Name)}}, nil
		}
		if r.Node == ref.Host && silent != nil {
			return nil, fail(silent, opRead)
		}
		m, err := d.readConfig(ctx, r.Node, ref.ID)
		if isMissing(err, ref.ID) {
			return nil, busy.WithCause(err) // on its way between two nodes, or just being removed
		}
		return m, fail(err, opRead)
	}
	if silent != nil {
		return nil, fail(silent, opRead)
	}
	return nil, busy.WithCause(errors.New("the VMID is in use, but no VM is listed for it: the cluster's resource list is stale, or the account cannot see the VM"))
}

// isFree asks the cluster's own list of ids, which is never late and hides nothing
// from anybody.
func (d *Driver) isFree(ctx context.Context, id string) (bool, error) {
	err := d.api.get(ctx, apiPath("cluster", "nextid"), url.Values{"vmid": {id}}, nil)
	if e, ok := errors.AsType[*apiError](err); ok && e.status == http.StatusBadRequest && e.fields["vmid"] != "" {
		return false, nil
	}
	return err == nil, err
}

// isQuorate reports whether the node that answers speaks for the cluster. One that
// cannot tell does not.
func (d *Driver) isQuorate(ctx context.Context) bool {
	var list []struct {
		Type    string `json:"type"`
		Quorate word   `json:"quorate"`
	}
	if d.api.get(ctx, apiPath("cluster", "status"), nil, &list) != nil {
		return false
	}
	for _, e := range list {
		if e.Type == "cluster" {
			return e.Quorate.isSet()
		}
	}
	return true // a single node is no cluster
}

// resource is a line of the cluster's list. It lags by ten seconds and more: it says
// where things are, never how.
type resource struct {
	Type     string `json:"type"`
	VMID     word   `json:"vmid"`
	Node     string `json:"node"`
	Name     string `json:"name"`
	Status   string `json:"status"`
	Tags     string `json:"tags"`
	Storage  string `json:"storage"`
	Content  string `json:"content"`
	Shared   word   `json:"shared"`
	MaxMem   word   `json:"maxmem"`
	MaxCPU   word   `json:"maxcpu"`
	Template word   `json:"template"`
	Plugin   string `json:"plugintype"`
	HAState  string `json:"hastate"`
	MaxDisk  word   `json:"maxdisk"`
	Disk     word   `json:"disk"`
	CPU      word   `json:"cpu"` // A fraction of MaxCPU.
	Uptime   word   `json:"uptime"`
}

// resources lists those of one kind, or all.
func (d *Driver) resources(ctx context.Context, kind string) (list []resource, err error) {
	query := url.Values{}
	if kind != "" {
		query.Set("type", kind)
	}
	return list, d.api.get(ctx, apiPath("cluster", "resources"), query, &list)
}

// state is how a machine is at this moment, from its own node.
type state struct {
	Status string `json:"status"`
	QMP    string `json:"qmpstatus"`
	Lock   string `json:"lock"`
	HA     struct {
		Managed word   `json:"managed"`
		State   string `json:"state"`
	} `json:"ha"`
}

func (d *Driver) state(ctx context.Context, m *machine) (s state, err error) {
	return s, fail(d.api.get(ctx, m.path("status", "current"), nil, &s), opRead)
}

// qmpIOError is the state in which QEMU holds a guest after a failed write.
const qmpIOError = "io-error"

func (s state) power() hcp.Power {
	switch {
	case s.Status == "stopped" && s.Lock == "suspended":
		return hcp.PowerSuspended
	case s.Status == "stopped":
		return hcp.PowerStopped
	case s.Status != "running":
		return hcp.PowerUnknown
	case s.QMP == "paused", s.QMP == "prelaunch", s.QMP == qmpIOError, s.QMP == "internal-error", s.QMP == "guest-panicked":
		return hcp.PowerPaused
	case s.QMP == "suspended":
		return hcp.PowerSuspended
	}
	return hcp.PowerRunning
}

// reach waits for the turn of key and finds the machine of a ref, whosever it is; nil:
// there is none. What is done until end is bounded by the context that comes with it.
func (d *Driver) reach(ctx context.Context, key string, ref hcp.ProviderRef) (m *machine, bctx context.Context, end func(), err error) {
	bctx, cancel := d.bounded(ctx)
	release, err := d.turn(bctx, key)
	if err != nil {
		cancel()
		return nil, nil, nil, err
	}
	end = func() { d.facts.drop(ref.ID); release(); cancel() }
	if m, err = d.locate(bctx, ref); err != nil {
		end()
		return nil, nil, nil, surelyNot(err)
	}
	return m, bctx, end, nil
}

// begin is what all changing methods on an existing machine share: one at a time
// for a VM, and only on what carries its marker. nil: there is no machine.
func (d *Driver) begin(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (*machine, context.Context, func(), error) {
	m, ctx, end, err := d.reach(ctx, string(tok.VM), ref)
	if err != nil || m == nil {
		return nil, ctx, end, err
	}
	if err := m.mustBe(tok.VM); err != nil {
		end()
		return nil, nil, nil, err
	}
	return m, ctx, end, nil
}

// existing is begin for verbs that need a machine.
func (d *Driver) existing(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (*machine, context.Context, func(), error) {
	m, ctx, end, err := d.begin(ctx, tok, ref)
	if err == nil && m == nil {
		end()
		return nil, nil, nil, hcp.NotFound("VM on the hypervisor")
	}
	return m, ctx, end, err
}

// switching is existing for verbs that depend on how the machine is at this moment.
func (d *Driver) switching(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef,
	do func(context.Context, *machine, state) (drivers.Task, error)) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	s, err := d.state(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	return do(ctx, m, s)
}

// mustBe refuses any machine but that of the VM.
func (m *machine) mustBe(vm hcp.VMID) error {
	if mark := m.conf.marker(); vm != "" && mark == vm {
		return nil
	} else if mark == "" && m.conf.isHalfMade() {
		return m.busy() // whose it will be shows when it is whole
	}
	return foreign()
}

// mustRest refuses a machine that Proxmox is at work on. A lock that a crash left
// behind looks the same: only an operator can take it away.
func (m *machine) mustRest() error {
	switch m.conf["lock"] {
	case "":
		return nil
	case "suspended":
		return suspended
	}
	return m.busy()
}

// edit changes a configuration that was read. Of two that write at once the second
// is refused by the digest, reads again, and decides anew. No parameters: nothing is to do.
func (d *Driver) edit(ctx context.Context, m *machine, want func(config) (url.Values, error)) error {
	for try := 1; ; try++ {
		params, err := want(m.conf)
		if err != nil || len(params) == 0 {
			return err
		}
		params.Set("digest", string(m.conf["digest"]))
		err = d.api.change(ctx, http.MethodPut, m.path("config"), params, nil)
		if err == nil {
			return nil
		}
		e := classify(err, opChange)
		if e.Code != hcp.CodePreconditionFailed {
			return e
		}
		if try == 3 {
			return busy.WithCause(err)
		}
		again, err := d.readConfig(ctx, m.node, m.id)
		if err != nil {
			return surelyNot(err)
		}
		m.conf = again.conf
	}
}
