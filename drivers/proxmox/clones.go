package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// clones counts the copies that run, by image and by storage. Proxmox itself lets
// any number begin, and then fails those that wait ten seconds for a lock.
type clones struct {
	mu    sync.Mutex
	seats map[*seat]bool
	freed chan struct{} // closed and made anew whenever a seat is given back
	// isCounted: those that ran at the cluster before the first one of ours have seats.
	isCounted bool
}

// seat is one copy that runs, or is about to begin.
type seat struct {
	keys []string
	task taskID // empty until it began
	// lost is the machine of a copy that may run although its answer never came, and
	// until is when it would have shown.
	lost  hcp.ProviderRef
	until time.Time
}

// limit is how many seats a key has.
type limit struct {
	key string
	max int
}

func newClones() *clones { return &clones{seats: map[*seat]bool{}, freed: make(chan struct{})} }

// take gives a seat where every limit has one; else those in the way, and what
// tells of the next that is given back.
func (c *clones) take(limits []limit) (mine *seat, inTheWay map[*seat]seat, freed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	mine, inTheWay = &seat{}, map[*seat]seat{}
	for _, l := range limits {
		n := 0
		for s := range c.seats {
			for _, k := range s.keys {
				if k == l.key {
					n++
					inTheWay[s] = *s
				}
			}
		}
		if n >= l.max {
			return nil, inTheWay, c.freed
		}
		mine.keys = append(mine.keys, l.key)
	}
	c.seats[mine] = true
	return mine, nil, nil
}

func (c *clones) began(s *seat, t taskID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.task = t
}

func (c *clones) lose(s *seat, ref hcp.ProviderRef, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.lost, s.until = ref, until
}

func (c *clones) leave(s *seat) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop(s)
}

func (c *clones) drop(s *seat) {
	if c.seats[s] {
		delete(c.seats, s)
		close(c.freed)
		c.freed = make(chan struct{})
	}
}

// over gives the seat of a task back, if it has one.
func (c *clones) over(upid string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := range c.seats {
		if s.task.upid == upid {
			c.drop(s)
		}
	}
}

// count gives seats to copies that run already, more than there are if need be.
func (c *clones) count(earlier []*seat) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range earlier {
		c.seats[s] = true
	}
	c.isCounted = true
}

func (c *clones) knowsEarlier() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isCounted
}

// countEarlier looks once, before the first copy, for those that run at the cluster:
// HCP began them before it was restarted, or somebody else did. A node that does not
// answer makes none just now.
func (d *Driver) countEarlier(ctx context.Context) error {
	if d.clones.knowsEarlier() {
		return nil
	}
	release, err := d.turn(ctx, "earlier copies")
	if err != nil {
		return err
	}
	defer release()
	if d.clones.knowsEarlier() {
		return nil
	}
	nodes, err := d.nodes(ctx)
	if err != nil {
		return surelyNot(err)
	}
	stores, err := d.resources(ctx, "storage")
	if err != nil {
		return surelyNot(err)
	}
	found := make([][]*seat, len(nodes))
	side(len(nodes), func(i int) {
		tasks, _ := d.api.running(ctx, nodes[i].Node, "")
		for _, t := range tasks {
			if keys := d.seatsOf(ctx, t, stores); len(keys) > 0 {
				found[i] = append(found[i], &seat{keys: keys, task: t})
			}
		}
	})
	d.clones.count(slices.Concat(found...))
	return nil
}

// storageSeat is the key of a storage for work of a node. One that is not shared is another
// on each node, whatever its name.
func storageSeat(list []resource, storage, node string) string {
	if slices.ContainsFunc(list, func(r resource) bool { return r.Type == "storage" && r.Storage == storage && r.Shared.isSet() }) {
		return "storage " + storage
	}
	return "storage " + storage + " of " + node
}

// seatsOf are the keys that a task counts for. Proxmox files a copy under its source;
// where it goes is where one of ours would.
func (d *Driver) seatsOf(ctx context.Context, t taskID, stores []resource) []string {
	switch t.kind {
	case "qmclone":
		keys := []string{"image " + t.id}
		if m, err := d.readConfig(ctx, t.node, t.id); err == nil {
			if boot, err := m.conf.bootDisk(); err == nil {
				storage, _ := d.opts.copyTo(boot)
				keys = append(keys, storageSeat(stores, storage, t.node))
			}
		}
		return keys
	case "qmcreate":
		if storage, err := d.storeFor(ctx, t.node, "images", d.opts.storage); err == nil {
			return []string{storageSeat(stores, storage, t.node)}
		}
	}
	return nil
}

// lookAgain is how often one who waits for a seat asks after the copies in the way:
// perhaps nobody else does.
const lookAgain = 500 * time.Millisecond

// seat waits for room to copy; without any in time nothing was done.
func (d *Driver) seat(ctx context.Context, limits []limit) (*seat, error) {
	if err := d.countEarlier(ctx); err != nil {
		return nil, err
	}
	for {
		mine, inTheWay, freed := d.clones.take(limits)
		if mine != nil {
			return mine, nil
		}
		pause, cancel := context.WithTimeout(ctx, lookAgain)
		select {
		case <-freed:
		case <-pause.Done():
		}
		cancel()
		if ctx.Err() != nil {
			var tasks []string
			for _, s := range inTheWay {
				tasks = append(tasks, s.task.upid)
			}
			slices.Sort(tasks)
			return nil, busy.WithCause(fmt.Errorf("the limit of concurrent clones is reached by %s: %w", tasks, ctx.Err()))
		}
		for s, was := range inTheWay {
			if d.isOver(ctx, was) {
				d.clones.leave(s)
			}
		}
	}
}

// isOver asks Proxmox whether the copy in a seat has ended. One on a node that is away
// keeps nobody waiting: should it go on there, another that meets its lock is tried again.
func (d *Driver) isOver(ctx context.Context, s seat) bool {
	isAway := func(node string) bool { return d.api.silence.isOn(node) || !d.answers(ctx, node) }
	switch {
	case s.task.upid != "":
		if isAway(s.task.node) {
			return true
		}
		status, err := d.taskStatus(ctx, s.task)
		return err == nil && status.isOver() || hcp.IsCode(err, hcp.CodeNotFound)
	case s.lost.ID != "":
		if d.now().After(s.until) && isAway(s.lost.Host) {
			return true
		}
		m, err := d.locate(ctx, s.lost)
		return err == nil && (m != nil && !m.conf.isHalfMade() || m == nil && d.now().After(s.until))
	}
	return false // it is about to begin
}

// launch sends the one call that makes a machine, when there is a seat for it. The
// seat is kept while Proxmox may be at work, also when the answer was lost.
func (d *Driver) launch(ctx context.Context, limits []limit, ref hcp.ProviderRef, path string, params url.Values) (drivers.Task, error) {
	s, err := d.seat(ctx, limits)
	if err != nil {
		return drivers.Task{}, err
	}
	was := d.use(ref, true)
	var upid string
	err = d.api.change(ctx, http.MethodPost, path, params, &upid)
	id, isTask := parseTask(upid)
	e := classify(err, opChange)
	if e != nil && e.Code == hcp.CodeProviderUnavailable {
		d.use(ref, was)
	}
	switch {
	case err == nil && isTask:
		d.clones.began(s, id)
	case e != nil && e.Code == hcp.CodeOutcomeUnknown:
		d.clones.lose(s, ref, d.now().Add(settleTime))
	default:
		d.clones.leave(s)
	}
	return promised(upid, opTaskCreate), err
}
