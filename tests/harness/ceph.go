package harness

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
)

// JoinCeph lets the host reach a Ceph lab. Call it again after the host has rebooted.
func (h *Host) JoinCeph(t testing.TB, lab *cephtest.Lab) {
	t.Helper()
	lab.Join(t, filepath.Dir(h.dir), h.Name)
}

// DefineRBDPool defines the pool ceph for the RBD pool vms, as docs/operators/ceph-rbd.md does.
func (h *Host) DefineRBDPool(t testing.TB, ceph *cephtest.Lab, key string) {
	t.Helper()
	const id = "6f3c1d52-8a47-4c0e-9b1a-2d5e7f90a4c3"
	address, port, _ := net.SplitHostPort(ceph.Monitor)
	h.JoinCeph(t, ceph)
	_, err := h.Exec("sh", "-c", fmt.Sprintf(`set -e; cd /var/lib/libvirt
		echo "<secret private='no'><uuid>%[1]s</uuid><usage type='ceph'><name>hcp</name></usage></secret>" >secret.xml
		echo "<pool type='rbd'><name>ceph</name><source><name>vms</name><host name='%s' port='%s'/>
			<auth type='ceph' username='vms'><secret usage='hcp'/></auth></source></pool>" >pool.xml
		printf %%s '%s' >hcp.key
		virsh secret-define secret.xml; virsh secret-set-value %[1]s --file hcp.key; virsh pool-define pool.xml`, id, address, port, key))
	if err != nil {
		t.Fatal(err)
	}
}

// UseGateway replaces the simulated object storage with a RADOS Gateway, as the provider rgw.
func (w *World) UseGateway(g cephtest.Gateway) {
	w.T.Helper()
	for _, r := range []Response{
		w.Ops.Delete("/v1/ops/providers/sim-object-storage"),
		w.Ops.Post("/v1/ops/providers", "", map[string]any{"name": "rgw", "driver": "rgw", "endpoint": g.Endpoint,
			"credentials": map[string]string{"access_key": g.AccessKey, "secret_key": g.SecretKey}}),
	} {
		if r.Status/100 != 2 {
			w.T.Fatalf("register the gateway: %s", r)
		}
	}
}
