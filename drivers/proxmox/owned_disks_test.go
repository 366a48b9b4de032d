package proxmox_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// adminVM changes a machine through the Proxmox API, as an administrator does.
type adminVM struct {
	*lab
	spec drivers.Spec
	ref  hcp.ProviderRef
}

func (a *adminVM) set(key, value string) {
	a.Helper()
	target := a.peer.URL + "/api2/json/nodes/" + a.ref.Host + "/qemu/" + a.ref.ID + "/config"
	req, err := http.NewRequestWithContext(a.Context(), http.MethodPut, target, strings.NewReader(url.Values{key: {value}}.Encode()))
	ok(a, err)
	req.Header.Set("Authorization", "PVEAPIToken="+a.peer.Token)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(a.peer.CA))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true}}
	res, err := client.Do(req)
	ok(a, err)
	ok(a, res.Body.Close())
	if res.StatusCode != http.StatusOK {
		a.Fatalf("set %s: %s", key, res.Status)
	}
}

// volumes returns the attached disks in the order of their keys.
func (a *adminVM) volumes() (names []string) {
	a.Helper()
	d, err := a.Describe(a.Context(), a.ref)
	ok(a, err)
	for _, v := range d.Volumes {
		names = append(names, v.Name)
	}
	return names
}

func (a *adminVM) addDisk() string {
	a.Helper()
	_, err := a.ctl.OOB(a.Context(), simapi.OOBRequest{Verb: "add_disk", VM: a.ref.ID, GiB: 3})
	ok(a, err)
	all := a.volumes()
	return all[len(all)-1]
}

// dropRecord leaves the marker as the previous release wrote it.
func (a *adminVM) dropRecord() {
	a.set("description", "hcp-vm: "+string(a.spec.VM)+"\nhcp-project: prj_1")
}

func (a *adminVM) markAs(spec drivers.Spec) {
	a.Helper()
	_, err := a.Unmark(a.Context(), tok(a.spec.VM), a.ref)
	ok(a, err)
	a.spec = spec
	_, err = a.Mark(a.Context(), tok(spec.VM), a.ref, spec, "")
	ok(a, err)
}

// deleteKeeps deletes the VM and checks that exactly these volumes are reported and remain.
func (a *adminVM) deleteKeeps(want ...string) {
	a.Helper()
	var reported, remaining []string
	ctx := drivers.WithKeptDisks(a.Context(), func(disks []string) error { reported = append(reported, disks...); return nil })
	task, err := a.Delete(ctx, tok(a.spec.VM), a.ref)
	ok(a, a.over(a.Driver, task, err))
	list, err := a.ctl.List(a.Context())
	ok(a, err)
	for _, v := range list.Volumes {
		remaining = append(remaining, v.ID)
	}
	for _, names := range [][]string{want, reported, remaining} {
		slices.Sort(names)
	}
	if !slices.Equal(reported, want) || !slices.Equal(remaining, want) || a.machines(a.spec.VM) != 0 {
		a.Errorf("the delete reported %q and left %q, want %q and no machine", reported, remaining, want)
	}
}

// A delete destroyed every disk that was named after the VMID, whoever had added it.
func TestDeleteDestroysOnlyRecordedDisks(t *testing.T) {
	for name, test := range map[string]func(a *adminVM){
		"an added disk": func(a *adminVM) { a.deleteKeeps(a.addDisk()) },
		"an unused disk": func(a *adminVM) {
			added := a.addDisk()
			a.set("delete", "scsi1")
			a.deleteKeeps(added)
		},
		"another disk in the slot of the boot disk": func(a *adminVM) {
			original := a.volumes()[0] // It becomes an unused disk, which has only a volume ID.
			a.set("scsi0", a.peer.Storage+":3")
			a.deleteKeeps(append(a.volumes(), original)...)
		},
		"a disk added after the adoption": func(a *adminVM) {
			a.addDisk()
			a.markAs(a.lab.spec())
			a.deleteKeeps(a.addDisk())
		},
		"a restored marker": func(a *adminVM) {
			a.addDisk()
			spec := a.spec
			spec.RestoresMarker = true
			a.markAs(spec)
			a.deleteKeeps(a.volumes()...)
		},
		"an old marker and one disk": func(a *adminVM) {
			a.dropRecord()
			a.deleteKeeps()
		},
		"an old marker and two disks": func(a *adminVM) {
			a.dropRecord()
			a.addDisk()
			a.deleteKeeps(a.volumes()...)
		},
		"a caller that has not stored the report": func(a *adminVM) {
			added, wait := a.addDisk(), errors.New("not stored")
			_, err := a.Delete(drivers.WithKeptDisks(a.Context(), func([]string) error { return wait }), tok(a.spec.VM), a.ref)
			if !errors.Is(err, wait) {
				a.Fatalf("got %v, want the caller's error", err)
			}
			a.deleteKeeps(added)
		},
		"a lost response to the detach": func(a *adminVM) {
			added := a.addDisk()
			a.control("cut_next_change", map[string]string{"when": "after"})
			if _, err := a.Delete(a.Context(), tok(a.spec.VM), a.ref); err == nil {
				a.Fatal("the delete was not interrupted")
			}
			a.deleteKeeps(added)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, nil)
			spec, ref := l.made()
			test(&adminVM{l, spec, ref})
		})
	}
	t.Run("a clone that was never configured", func(t *testing.T) {
		l := newLab(t, proxmoxtest.Options{}, nil)
		spec := l.spec()
		ref := l.prepared(spec)
		task, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
		ok(t, l.over(l.Driver, task, err))
		(&adminVM{l, spec, ref}).deleteKeeps()
	})
}
