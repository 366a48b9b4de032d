package proxmox_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/ident"
)

// lab is one made-up cluster with a driver on it.
type lab struct {
	testing.TB
	*proxmox.Driver
	peer *proxmoxtest.Server
	ctl  *simctl.Client
}

func newLab(t testing.TB, o proxmoxtest.Options, change func(*drivers.Config)) *lab {
	t.Helper()
	peer := proxmoxtest.Start(t, o)
	l := &lab{TB: t, peer: peer, ctl: controls(t, peer)}
	l.Driver = l.open(change)
	return l
}

// open is one more driver on the same cluster, as after a restart.
func (l *lab) open(change func(*drivers.Config)) *proxmox.Driver {
	l.Helper()
	d := open(l, l.peer, change)
	l.Cleanup(func() { ok(l, d.Close()) })
	return d
}

func (l *lab) control(name string, body any) {
	l.Helper()
	_, err := l.ctl.Control(l.Context(), name, body)
	ok(l, err)
}

func (l *lab) spec() drivers.Spec {
	id := hcp.VMID(ident.Random().New(hcp.KindVM))
	return drivers.Spec{VM: id, Name: "t-" + id.Short(), Project: "prj_1", Hostname: "t", VCPUs: 1, MemoryMiB: 128, DiskGiB: 2,
		Image: strconv.Itoa(l.peer.Template), Firmware: hcp.FirmwareBIOS}
}

func tok(vm hcp.VMID) drivers.Token {
	return drivers.Token{VM: vm, Job: "job_1", Step: "t", Attempt: 1}
}

func (l *lab) prepared(spec drivers.Spec) hcp.ProviderRef {
	l.Helper()
	ref, err := l.Prepare(l.Context(), tok(spec.VM), spec, nil)
	ok(l, err)
	return ref
}

// made is a machine that is configured and off.
func (l *lab) made() (drivers.Spec, hcp.ProviderRef) {
	l.Helper()
	spec := l.spec()
	ref := l.prepared(spec)
	ok(l, l.create(l.Driver, spec, ref))
	return spec, ref
}

func (l *lab) create(d drivers.Driver, spec drivers.Spec, ref hcp.ProviderRef) error {
	l.Helper()
	task, err := d.Create(l.Context(), tok(spec.VM), ref, spec)
	if err = l.over(d, task, err); err != nil {
		return err
	}
	for {
		task, more, err := d.Configure(l.Context(), tok(spec.VM), ref, spec)
		if err = l.over(d, task, err); err != nil || !more {
			return err
		}
	}
}

// over follows a task to its end.
func (l *lab) over(d drivers.Driver, task drivers.Task, err error) error {
	l.Helper()
	if err != nil || task.Done {
		return err
	}
	var last error
	l.until(func() bool {
		st, err := d.Poll(l.Context(), task.Ref)
		switch {
		case err != nil:
			last = err
			return false
		case st.State == drivers.TaskFailed:
			last = st.Err
		case st.State == drivers.TaskLost:
			last = errors.New("the task is lost")
		default:
			last = nil
		}
		return st.State != drivers.TaskRunning
	})
	return last
}

// until waits for f with a bound that only a hang reaches.
func (l *lab) until(f func() bool) {
	l.Helper()
	end := time.NewTimer(20 * time.Second)
	defer end.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !f() {
		select {
		case <-tick.C:
		case <-end.C:
			l.Fatal("it does not come true")
		}
	}
}

func (l *lab) refuse(err error, code hcp.Code, reason string) {
	l.Helper()
	if e := hcp.AsError(err); err == nil || e.Code != code || e.Reason != reason {
		l.Fatalf("got %v, want %s %s", err, code, reason)
	}
}

// machines counts those that carry the VM's marker, past the driver.
func (l *lab) machines(vm hcp.VMID) (n int) {
	l.Helper()
	list, err := l.ctl.List(l.Context())
	ok(l, err)
	for _, m := range list.Machines {
		if m.Marker == string(vm) {
			n++
		}
	}
	return n
}

// listed reports whether the cluster's own list shows the machine's tags by now.
func (l *lab) listed(ref hcp.ProviderRef) bool {
	l.Helper()
	id, secret, _ := strings.Cut(l.peer.Token, "=")
	req, err := http.NewRequestWithContext(l.Context(), http.MethodGet, l.peer.URL+"/api2/json/cluster/resources?type=vm", nil)
	ok(l, err)
	req.Header.Set("Authorization", "PVEAPIToken="+id+"="+secret)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(l.peer.CA))
	c := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true}}
	res, err := c.Do(req)
	ok(l, err)
	defer res.Body.Close()
	var answer struct {
		Data []struct {
			VMID int    `json:"vmid"`
			Tags string `json:"tags"`
		} `json:"data"`
	}
	ok(l, json.NewDecoder(res.Body).Decode(&answer))
	for _, m := range answer.Data {
		if strconv.Itoa(m.VMID) == ref.ID {
			return m.Tags != ""
		}
	}
	return false
}
