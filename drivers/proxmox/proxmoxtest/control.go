package proxmoxtest

import (
	"cmp"
	"maps"
	"net"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/drivers/internal/faultctl"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func bad(format string, args ...any) *simapi.Error {
	return simapi.Errorf(simapi.CodeBadRequest, format, args...)
}

type control = faultctl.Control[*Server]

func on[Req, Ans any](f func(*Server, Req) (Ans, *simapi.Error)) control { return faultctl.On(f) }

// plain is a control that cannot fail and has nothing to say.
func plain[Req any](f func(*Server, Req)) control {
	return on(func(s *Server, r Req) (simapi.OK, *simapi.Error) { f(s, r); return simapi.OK{}, nil })
}

// controls is every fault control by name. They work while the API is down.
func controls() faultctl.Controls[*Server] {
	all := faultctl.Controls[*Server]{
		"release": on(func(s *Server, r simapi.OpRequest) (simapi.ReleaseAnswer, *simapi.Error) {
			return simapi.ReleaseAnswer{Released: s.release(r.Op)}, nil
		}),
		"clear": plain(func(s *Server, _ simapi.OK) { s.clearFaults() }),
		"down": on(func(s *Server, r simapi.DownRequest) (simapi.OK, *simapi.Error) {
			if r.Mode = cmp.Or(r.Mode, "refuse"); r.Mode != "refuse" && r.Mode != "cut" {
				return simapi.OK{}, bad("mode must be refuse or cut")
			}
			s.downMode = r.Mode
			return simapi.OK{}, nil
		}),
		"up":   plain(func(s *Server, _ simapi.OK) { s.downMode = "" }),
		"host": on(func(s *Server, r simapi.HostRequest) (simapi.OK, *simapi.Error) { return simapi.OK{}, s.setHost(r) }),
		"boot": on(func(s *Server, r simapi.BootRequest) (simapi.OK, *simapi.Error) {
			if r.MS < 0 {
				return simapi.OK{}, bad("ms must not be negative")
			}
			s.timings.Boot = time.Duration(r.MS) * time.Millisecond
			return simapi.OK{}, nil
		}),
		"password":        plain(func(s *Server, r simapi.PasswordRequest) { s.password = r.Password }),
		"expire_sessions": plain(func(s *Server, _ simapi.OK) { clear(s.sessions) }),
		"oob":             on(func(s *Server, r simapi.OOBRequest) (simapi.OOBAnswer, *simapi.Error) { return s.oob(r) }),
		"omit": on(func(s *Server, r simapi.OmitRequest) (simapi.OK, *simapi.Error) {
			m := s.find(r.VM)
			if m == nil {
				return simapi.OK{}, noMachine(r.VM)
			}
			if s.omit[m.id] = r.N; r.N == 0 {
				delete(s.omit, m.id)
			}
			return simapi.OK{}, nil
		}),
		"list":  on(func(s *Server, _ simapi.OK) (simapi.ListAnswer, *simapi.Error) { return s.truth(), nil }),
		"count": on((*Server).count),
		"reset_counts": plain(func(s *Server, _ simapi.OK) {
			clear(s.counts)
			s.logins, s.failedLogins = 0, 0
		}),
		"sessions": on(func(s *Server, _ simapi.OK) (simapi.SessionsAnswer, *simapi.Error) {
			return simapi.SessionsAnswer{Sessions: s.openSessions(), Logins: s.logins + s.failedLogins}, nil
		}),
		"status": on(func(s *Server, _ simapi.OK) (simapi.StatusAnswer, *simapi.Error) { return s.switches(), nil }),
	}
	maps.Copy(all, hostControls())
	maps.Copy(all, ownControls())
	maps.Copy(all, firewallControls())
	maps.Copy(all, datacenterControls())
	return all.WithFaults(func(s *Server, op simapi.Op, change func(*simapi.OpState)) *simapi.Error {
		return s.set.Set(op, change)
	})
}

func (s *Server) serveControl(w http.ResponseWriter, r *http.Request) {
	controls().Serve(w, r, s, s.mu)
}

// release lets every hung call and task go on, the oldest first.
func (s *Server) release(op simapi.Op) int {
	s.set.EndHang(op)
	return s.hung.Release(op)
}

// clearFaults ends every fault; hung calls stay hung, see release.
func (s *Server) clearFaults() {
	s.set, s.omit, s.downMode = simapi.Faults{}, map[int]int{}, ""
	s.warnings, s.lostAnswers, s.cutNext = map[simapi.Op]warning{}, map[simapi.Op]lostAnswer{}, ""
	for _, n := range s.nodes {
		n.isDown, n.hangs, n.answer = false, false, 0
	}
}

func (s *Server) setHost(r simapi.HostRequest) *simapi.Error {
	if r.Name == "" || r.VCPUs < 0 || r.MemoryMiB < 0 || r.DiskGiB < 0 {
		return bad("name must be given and sizes must not be negative")
	}
	n := s.nodes[r.Name]
	if n == nil {
		if r.VCPUs == 0 || r.MemoryMiB == 0 || r.DiskGiB == 0 || !dnsLabel.MatchString(r.Name) {
			return bad("there is no host %q; to add it give vcpus, memory_mib and disk_gib", r.Name)
		}
		n = &node{name: r.Name}
		s.nodes[r.Name], s.names = n, append(s.names, r.Name)
	}
	if r.Down != nil {
		n.isDown, n.downAt = *r.Down, s.now()
	}
	for _, v := range []struct {
		field *int64
		value int64
	}{{&n.cpus, r.VCPUs}, {&n.memoryMiB, r.MemoryMiB}, {&n.diskGiB, r.DiskGiB}} {
		if v.value > 0 {
			*v.field = v.value
		}
	}
	return nil
}

func (s *Server) count(r simapi.OpRequest) (simapi.CountAnswer, *simapi.Error) {
	a := simapi.CountAnswer{Ops: maps.Clone(s.counts), OpenConsoles: s.openConsoles()}
	if r.Op == "" {
		return a, nil
	}
	if !r.Op.Known() {
		return a, bad("there is no operation %q", r.Op)
	}
	a.Ops = map[simapi.Op]simapi.Count{r.Op: s.counts[r.Op]}
	return a, nil
}

// switches shows every fault and what is at work.
func (s *Server) switches() simapi.StatusAnswer {
	a := simapi.StatusAnswer{Down: s.downMode, BootMS: int(s.timings.Boot.Milliseconds()), Faults: maps.Clone(s.set), Running: []simapi.Task{}}
	for _, h := range s.hung {
		a.Running = append(a.Running, simapi.Task{ID: "hung", Op: h.Op, State: "running"})
	}
	for t := range s.active {
		if t.strike.release == nil {
			a.Running = append(a.Running, simapi.Task{ID: t.upid, Op: t.op, Machine: itoa(t.vmid), State: "running"})
		}
	}
	for _, name := range s.names {
		n := s.nodes[name]
		h := simapi.Host{Name: name, Down: n.isDown, VCPUs: n.cpus, MemoryMiB: n.memoryMiB, DiskGiB: n.diskGiB}
		for _, m := range s.machines {
			if m.node == name && !m.isTemplate() {
				v := s.view(m)
				h.Used.VCPUs, h.Used.MemoryMiB, h.Used.DiskGiB = h.Used.VCPUs+int64(v.VCPUs), h.Used.MemoryMiB+int64(v.MemoryMiB), h.Used.DiskGiB+int64(v.DiskGiB)
			}
		}
		a.Hosts = append(a.Hosts, h)
	}
	return a
}

// openSessions counts who has a connection open: a token has no session of its own,
// and a ticket cannot be given back.
func (s *Server) openSessions() int {
	who := map[string]bool{}
	for _, id := range s.callers {
		if id != "" {
			who[id] = true
		}
	}
	return len(who)
}

func (s *Server) connState(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == http.StateClosed || state == http.StateHijacked {
		delete(s.callers, c)
	}
}
