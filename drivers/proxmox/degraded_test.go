package proxmox_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

// intercept reopens the driver behind a proxy that responds itself to the paths with these suffixes.
func (l *lab) intercept(status int, bodies map[string]string) {
	l.Helper()
	target, err := url.Parse(l.peer.URL)
	ok(l, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(l.peer.CA))
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	server := httptest.NewTLSServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		for suffix, body := range bodies {
			if strings.HasSuffix(r.URL.Path, suffix) {
				rw.WriteHeader(status)
				_, _ = io.WriteString(rw, body)
				return
			}
		}
		proxy.ServeHTTP(rw, r)
	}))
	l.Cleanup(server.Close)
	id, secret, _ := strings.Cut(l.peer.Token, "=")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	credentials, err := json.Marshal(map[string]string{"token_id": id, "token_secret": secret, "ca": string(ca)})
	ok(l, err)
	l.Driver = l.open(func(c *drivers.Config) { c.Endpoint, c.Credentials = server.URL, credentials })
}

// A refused call that only adds detail failed the inventory scan, or a stop that had succeeded.
func TestARefusedOptionalCallFailsNothing(t *testing.T) {
	for _, status := range []int{403, 500, 501} {
		l := newLab(t, proxmoxtest.Options{Nodes: []string{"pve1"}}, nil)
		l.control("add_storage", object{"name": "tank", "type": "zfspool"})
		l.intercept(status, map[string]string{"/cluster/ha/resources": "", "/cluster/options": "", "/cluster/replication": "",
			"/nodes/pve1/status": "", "/storage/" + l.peer.Storage + "/status": "", "/tasks": "", "/log": ""})
		l.probed()
		spec, ref := l.running()
		l.oob("ha", ref)
		l.until(func() bool { return l.swept(ref).HAManaged })
		ctx := drivers.WithShutdown(t.Context(), drivers.Shutdown{Timeout: time.Hour, MayPowerOff: true})
		task, err := l.Stop(ctx, tok(spec.VM), ref, hcp.StopGraceful)
		ok(t, err)
		l.until(func() bool {
			polled, err := l.Poll(t.Context(), task.Ref)
			ok(t, err)
			return polled.State == drivers.TaskDone
		})
		l.finish(l.Delete(t.Context(), tok(spec.VM), ref))
	}
}

// The HA manager refuses requests for a resource in error state, and only the task's log says why.
func TestARequestForAnHAResourceInErrorStateSaysSo(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.intercept(200, map[string]string{
		":/status": `{"data":{"status":"stopped","exitstatus":"command 'ha-manager crm-command stop vm:104 0' failed: exit code 255"}}`,
		":/log":    `{"data":[{"n":1,"t":"service 'vm:104' in error state, must be disabled and fixed first"}]}`})
	task := drivers.Task{Ref: hcp.TaskRef{ID: "UPID:pve1:000000FF:000321A1:6B0E0994:hastop:104:hcp@pve:", Op: "stop"}}
	l.refuse(l.over(l, task, nil), hcp.CodeConflict, "ha_error")
}

// A template on a dead node was reported as missing, which failed the create for good.
func TestACreateWaitsForTheNodeOfItsTemplate(t *testing.T) {
	for _, image := range []string{"9000", "9000,9001", "9000,404"} {
		l := newLab(t, proxmoxtest.Options{}, nil)
		spec := l.spec()
		spec.Image, spec.Host = image, "pve2"
		ref := l.prepared(spec)
		l.deaden("pve1", 595)
		_, prepareErr := l.Prepare(t.Context(), tok(spec.VM), spec, nil)
		for _, err := range []error{prepareErr, l.create(l, spec, ref)} {
			l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
			l.expectHostFault(err, "pve1")
		}
		l.deaden("pve1", 0)
		l.probed()
		ok(t, l.create(l, spec, ref))
	}
}

// A node activates all storages to report the status of one, so an unrelated one blocked every delete.
func TestADeleteWaitsOnlyForAHungStorageOfItsOwn(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	l.Driver = l.open(func(c *drivers.Config) { c.CallTimeout = 3 * time.Second })
	l.control("storage", object{"name": l.peer.Storage, "hangs": true})
	_, err := l.Delete(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)

	l.control("storage", object{"name": l.peer.Storage})
	l.control("add_storage", object{"name": "backup", "type": "nfs", "content": "backup"})
	l.control("storage", object{"name": "backup", "hangs": true})
	l.finish(l.Delete(t.Context(), tok(spec.VM), ref))
}

// Without its volume group, thick LVM lists nothing, and LVM-thin reports a missing logical volume.
func TestAMissingVolumeGroupIsAnOfflineStorage(t *testing.T) {
	for _, kind := range []string{"lvm", "lvmthin"} {
		l := newLab(t, proxmoxtest.Options{}, withOptions("storage", "san"))
		l.control("add_storage", object{"name": "san", "type": kind})
		spec, ref := l.made()
		l.finish(l.CreateVolume(t.Context(), tok(spec.VM), ref, "vol_1", 1))
		ctx := l.withRecord(drivers.VolumeRecord{Name: "vol_1", Storage: "pve1/san"})
		next := l.spec()
		nextRef := l.prepared(next)

		l.control("storage", object{"name": "san", "offline": true})
		_, err := l.DeleteVolume(ctx, tok(spec.VM), ref, "vol_1")
		l.refuse(err, hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
		l.refuse(l.create(l, next, nextRef), hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)

		l.control("storage", object{"name": "san"})
		l.finish(l.Delete(t.Context(), tok(spec.VM), ref))
		l.finish(l.DeleteVolume(ctx, tok(spec.VM), ref, "vol_1"))
		if list, err := l.Volumes(ctx, spec.VM, ref); err != nil || len(list) != 0 {
			t.Errorf("the empty %s storage lists %+v (%v)", kind, list, err)
		}
	}
}
