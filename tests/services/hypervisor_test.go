package services_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/nocloud"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/tests/harness"
)

const scripts = "../../deploy/servicevm/"

// hypervisor is the simulator with a machine behind each service VM, and a file behind each volume. A call returns once
// they have followed it, so a VM that is reported as deleted is dead.
type hypervisor struct {
	*sim.Client
	url string

	t         *testing.T
	simulator *sim.Server
	ovn       *harness.Lab
	chassis   []*harness.Machine
	root, dir string
	// otherRoots has those of further services, by the kind of their groups. It is set before their first VM.
	otherRoots map[string]string
	// started is called after the start of each machine, if it is set before the first.
	started func(*machine) error

	mu       sync.Mutex
	clones   map[string]simapi.CloneRequest // The simulator keeps only a digest of the user data.
	machines map[string]*machine
}

// machine is a member or a Kubernetes node. Its last NIC is on the tenant's subnet, and a member's first on the service network.
type machine struct {
	simapi.CloneRequest
	dir       string
	chassis   *harness.Machine
	isRunning bool
	volumeGiB map[string]int // by serial number
}

func startHypervisor(t *testing.T, ovn *harness.Lab, chassis []*harness.Machine, service string) *hypervisor {
	root, err := run(nil, scripts+"image.sh", "--root", service)
	must(t, err)
	h := &hypervisor{t: t, ovn: ovn, chassis: chassis, root: root, dir: t.TempDir(),
		clones: map[string]simapi.CloneRequest{}, machines: map[string]*machine{}, otherRoots: map[string]string{}}
	h.simulator, err = sim.NewServer(sim.ServerConfig{})
	must(t, err)
	server := httptest.NewServer(h)
	h.url, h.Client = server.URL, sim.NewClient(server.URL)
	t.Cleanup(func() {
		server.Close()
		err := h.simulator.Close()
		for _, m := range h.machines {
			if t.Failed() {
				journal, _ := run(nil, scripts+"machine.sh", "exec", m.dir, "journalctl", "--lines=60", "--no-pager")
				t.Logf("the journal of %s:\n%s", m.Name, journal)
			}
			err = errors.Join(err, m.do("remove"))
		}
		must(t, err)
	})
	return h
}

func (h *hypervisor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	op := simapi.Op(path.Base(r.URL.Path))
	if !op.Mutating() && op != "oob" {
		h.simulator.ServeHTTP(w, r)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var body bytes.Buffer
	r.Body = io.NopCloser(io.TeeReader(r.Body, &body))
	response := httptest.NewRecorder()
	h.simulator.ServeHTTP(response, r)
	if clone := (simapi.CloneRequest{}); op == simapi.OpClone && json.Unmarshal(body.Bytes(), &clone) == nil {
		h.clones[clone.ID] = clone
	}
	if err := h.follow(op == simapi.OpShutdown); err != nil {
		h.t.Errorf("the machines have not followed %s: %v", op, err)
	}
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // hcpd may have been stopped.
}

// follow makes the machines what the simulator lists.
func (h *hypervisor) follow(isGraceful bool) error {
	list, err := h.List(context.Background())
	if err != nil {
		return err
	}
	for id, m := range h.machines {
		if !slices.ContainsFunc(list.Machines, func(vm simapi.ListedEntry) bool { return vm.ID == id }) {
			err = errors.Join(err, h.setPower(m, false, false), m.do("remove"))
			delete(h.machines, id)
		}
	}
	for _, vm := range list.Machines {
		if clone := h.clones[vm.ID]; h.machines[vm.ID] == nil && len(clone.UserData) > 0 {
			err = errors.Join(err, h.create(clone))
		}
		if m := h.machines[vm.ID]; m != nil {
			err = errors.Join(err, h.setPower(m, vm.Power == simapi.Running, isGraceful), h.attach(m, list.Volumes))
		}
	}
	return err
}

func (h *hypervisor) create(vm simapi.CloneRequest) error {
	m := &machine{CloneRequest: vm, dir: filepath.Join(h.dir, vm.ID), volumeGiB: map[string]int{}}
	m.chassis, h.machines[vm.ID] = h.chassis[len(h.clones)%len(h.chassis)], m
	spec := drivers.Spec{UserData: vm.UserData}
	for i, mac := range vm.MACs {
		spec.NICs = append(spec.NICs, hcp.NIC{MAC: mac, Address: vm.Addresses[i] + "/24"})
	}
	isNode := !bytes.HasPrefix(vm.UserData, []byte(protocol.SeedPrefix))
	if isNode { // The simulator does not pass these on.
		spec.NICs[0].Gateway, spec.NICs[0].MTU = "10.0.1.1", 1400
	}
	seed, err := nocloud.ISO(spec)
	if err := cmp.Or(err, os.WriteFile(m.dir+".iso", seed, 0o600)); err != nil {
		return err
	}
	if isNode {
		return cmp.Or(m.do("create", h.root, m.dir+".iso", vm.MACs[0]+","+m.link(1)), m.do("allow-containers"))
	}
	root := h.root
	for kindName, other := range h.otherRoots {
		if bytes.Contains(vm.UserData, []byte(`"group":"`+hcp.IDKindOf(kindName))) {
			root = other
		}
	}
	return m.do("create", root, m.dir+".iso", vm.MACs[0]+","+m.link(0)+","+serviceBridge, vm.MACs[1]+","+m.link(1))
}

func (h *hypervisor) setPower(m *machine, isOn, isGraceful bool) error {
	if m.isRunning == isOn {
		return nil
	}
	m.isRunning = isOn
	command, port := "power-off", []string{"ovs-vsctl", "del-port", m.link(1)}
	if isOn {
		command = "start"
		port = []string{"ovs-vsctl", "add-port", "br-int", m.link(1), "--", "set", "interface", m.link(1), "external_ids:iface-id=" + m.port()}
	} else if isGraceful {
		command = "stop"
	}
	if err := m.do(command); err != nil {
		return err
	}
	if isOn && h.started != nil {
		if err := h.started(m); err != nil {
			return err
		}
	}
	return h.ovn.TryExec(m.chassis.Name, port...)
}

// attach attaches, grows and detaches the volumes of a machine.
func (h *hypervisor) attach(m *machine, volumes []simapi.Volume) error {
	for _, v := range volumes {
		if v.Machine != m.ID && m.volumeGiB[v.Serial] > 0 {
			delete(m.volumeGiB, v.Serial)
			if err := m.do("detach", v.Serial); err != nil {
				return err
			}
		}
		if v.Machine != m.ID || m.volumeGiB[v.Serial] == v.GiB {
			continue
		}
		file, size := filepath.Join(h.dir, v.Serial), fmt.Sprint(v.GiB, "G")
		_, err := run(nil, "truncate", "--size", size, file)
		if err := cmp.Or(err, m.do("attach", v.Serial, file), m.do("grow", v.Serial, size)); err != nil {
			return err
		}
		m.volumeGiB[v.Serial] = v.GiB
	}
	return nil
}

// machineAt returns the machine with an address on the tenant's subnet, or nil.
func (h *hypervisor) machineAt(address string) *machine {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, m := range h.machines {
		if m.Addresses[len(m.Addresses)-1] == address {
			return m
		}
	}
	return nil
}

// outOfBand acts on a VM as the hypervisor's administrator would.
func (h *hypervisor) outOfBand(t *testing.T, verb string, m *machine) {
	t.Helper()
	_, err := h.OOB(t.Context(), simapi.OOBRequest{Verb: verb, VM: m.Marker})
	must(t, err)
}

func (m *machine) link(nic int) string { return fmt.Sprintf("vm%.10s-%d", m.ID, nic) }

func (m *machine) port() string { return hcp.PortID(hcp.VMID(m.Marker), m.MACs[len(m.MACs)-1]) }

// do runs a command of machine.sh.
func (m *machine) do(command string, args ...string) error {
	_, err := run(m.chassis, scripts+"machine.sh", append([]string{command, m.dir}, args...)...)
	return err
}

// run returns the output of a program in a network namespace, or in the test's if that is nil.
func run(in *harness.Machine, program string, args ...string) (string, error) {
	return output(in, exec.Command(program, args...))
}

func output(in *harness.Machine, cmd *exec.Cmd) (string, error) {
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := in.In(cmd.Run); err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
	}
	return strings.TrimSpace(stdout.String()), nil
}
