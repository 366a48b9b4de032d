//go:build linux

package enginetest_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

func TestControllersAfterARestore(t *testing.T) {
	c, gateway := controlled{newCluster(t, 1)}, newGateway(t)
	defer c.keep()
	c.serveObjects(gateway)
	c.create()
	n := c.addNode("n1")
	volumes := c.provisionAll("released", "terminating", "alive")
	c.kubectl("patch", "pvc/terminating", `--patch={"metadata": {"finalizers": ["hcp.test/hold"]}}`)
	c.kubectl("delete", "--wait=false", "pvc/released", "pvc/terminating")
	c.awaitReport("a release", func(r k8s.Cluster) bool { return r.Demands.Volumes["released"].IsReleased })
	c.awaitNodes(n)
	point := c.firstBackup(gateway)

	c.applyManifest(guardedDatabase)
	c.provision(k8s.Claim{Name: "default/data", SizeGiB: 1, Node: n.name})
	c.attach(c.NewVolume("1G"), n)
	n.Run("exec", "systemctl", "kill", "--signal=STOP", "hcp-kubelet")
	c.restoreFully(point.newRestore())
	report := c.awaitReport("a reading of the restored cluster", func(k8s.Cluster) bool { return true })
	c.expect(report.Demands.Volumes, map[string]k8s.VolumeUse{"released": {}, "terminating": {}, "alive": {}, "vol_1": {Node: n.name}})

	n.Run("exec", "systemctl", "kill", "--signal=CONT", "hcp-kubelet")
	c.awaitUse(k8s.VolumeUse{})
	c.expect(strings.Contains(n.Run("exec", "cat", "/proc/mounts"), "globalmount"), false)

	c.kubectl("patch", "pvc/terminating", `--patch={"metadata": {"finalizers": null}}`)
	for _, name := range []string{"released", "terminating"} {
		c.await(volumes[name], "jsonpath={.spec.persistentVolumeReclaimPolicy}=Retain")
		c.awaitEvent(volumes[name], "before the cluster was restored")
	}
	c.kubectl("delete", "pvc/alive")
	report = c.awaitReport("a release after the restore", func(r k8s.Cluster) bool { return r.Demands.Volumes["alive"].IsReleased })
	c.expect(report.Demands.Volumes, map[string]k8s.VolumeUse{"released": {}, "terminating": {}, "alive": {IsReleased: true}})
}

// provisionAll binds claims to volumes with the same names, and returns their PersistentVolumes.
func (c controlled) provisionAll(names ...string) map[string]string {
	volumes := map[string]string{}
	for _, name := range names {
		c.applyManifest(fmt.Sprintf(fastClaim, name, "ReadWriteOnce"))
		volumes[name] = c.bind(name, name)
	}
	return volumes
}

func (c controlled) firstBackup(gateway cephtest.Gateway) savepoint {
	status, _ := gateway.Do(http.MethodPut, "/snapshots", "")
	c.expect(status, http.StatusOK)
	c.config.Backups = &k8s.Backups{RetentionDays: 1, Repository: k8s.Repository{
		Bucket:     "snapshots",
		Region:     "default",
		AccessKey:  gateway.AccessKey,
		SecretKey:  gateway.SecretKey,
		Passphrase: "passphrase",
	}}
	c.publish()
	backups := c.awaitStatus("a backup", func(s k8s.Status) bool { return len(s.Backups) > 0 }).Backups
	return savepoint{repository: c.config.Backups.Repository, backup: backups[0].Name}
}
