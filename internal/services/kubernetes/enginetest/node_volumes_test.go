//go:build linux

package enginetest_test

import (
	"fmt"
	"os"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
)

const boundClaim = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: static}
provisioner: ` + k8s.Driver + `
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s}
spec:
  storageClassName: static
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  volumeMode: %[2]s
  csi: {driver: ` + k8s.Driver + `, volumeHandle: vol_%[1]s, fsType: %[3]q}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %[1]s}
spec: {storageClassName: static, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeMode: %[2]s, volumeName: %[1]s}
`

const (
	asFolder = "volumeMounts: [{name: data, mountPath: /data}]"
	asDevice = "volumeDevices: [{name: data, devicePath: /dev/data}]"
)

// newClaim returns the file of a claim, whose name is also the serial number of its disk.
func (c twoNodes) newClaim(name, mode, fsType string) string {
	c.applyManifest(fmt.Sprintf(boundClaim, name, mode, fsType))
	c.kubectl("wait", "--for=jsonpath={.status.phase}=Bound", "--timeout=5m", "pvc/"+name)
	return c.NewVolume("1G")
}

func (c twoNodes) announce(claim string, volume k8s.Volume) {
	if c.config.Cloud.Volumes == nil {
		c.config.Cloud.Volumes = map[string]k8s.Volume{}
	}
	c.config.Cloud.Volumes["vol_"+claim] = volume
	c.publish()
}

func (c twoNodes) awaitDemand(claim, node string) {
	c.t.Helper()
	c.awaitStatus(fmt.Sprintf("a demand for %s on %q", claim, node), func(s k8s.Status) bool {
		return s.Cluster != nil && s.Cluster.Demands.Volumes["vol_"+claim].Node == node
	})
}

func (c twoNodes) plug(claim, file string, n *node) {
	c.announce(claim, k8s.Volume{SizeGiB: 1})
	c.awaitDemand(claim, n.name)
	n.Run("attach", claim, file)
	c.announce(claim, k8s.Volume{SizeGiB: 1, Node: n.name, Serial: claim})
}

func (c twoNodes) startUser(pod string, n *node, claim, use string) {
	c.applyManifest(fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: %s}
spec:
  nodeName: %s
  securityContext: {runAsUser: 1000, fsGroup: 2000}
  volumes: [{name: data, persistentVolumeClaim: {claimName: %s}}]
  containers: [{name: web, image: %q, %s}]
`, pod, n.name, claim, registrytest.Image, use))
}

func (c twoNodes) dataFollowsItsPod() {
	c.t.Log("the data of a volume follows its pod")
	file := c.newClaim("moving", "Filesystem", "ext4")
	c.startUser("writer", c.n1, "moving", asFolder)
	c.plug("moving", file, c.n1)
	c.awaitPod("writer")
	c.inPod("writer", "echo kept >/data/file")
	c.kubectl("delete", "pod", "writer")
	c.awaitDemand("moving", "")
	c.n1.Run("detach", "moving")

	c.startUser("reader", c.n2, "moving, readOnly: true", asFolder)
	c.plug("moving", file, c.n2)
	c.awaitPod("reader")
	c.wantIn(c.inPod("reader", "cat /data/file; stat -c %g /data/file"), "kept\n2000")
	c.wantIn(c.inPod("reader", "touch /data/file 2>&1 || true"), "Read-only file system")
}

// volumesGrowInUse leaves out ext4, which grows only with a capability that some hosts withhold.
func (c twoNodes) volumesGrowInUse() {
	c.t.Log("a file system and a raw disk grow while they are in use")
	files := map[string]string{"xfs": c.newClaim("xfs", "Filesystem", "xfs"), "raw": c.newClaim("raw", "Block", "")}
	c.startUser("xfs", c.n2, "xfs", asFolder)
	c.startUser("raw", c.n2, "raw", asDevice)
	for name, file := range files {
		c.plug(name, file, c.n2)
		c.awaitPod(name)
		c.kubectl("patch", "pvc", name, `--patch={"spec": {"resources": {"requests": {"storage": "2Gi"}}}}`)
		c.n2.Run("grow", name, "2G")
		c.announce(name, k8s.Volume{SizeGiB: 2, Node: "n2", Serial: name})
		c.kubectl("wait", "--for=jsonpath={.spec.capacity.storage}=2Gi", "--timeout=5m", "pv/"+name)
		c.kubectl("annotate", "pod", name, "changed=yes") // The kubelet would otherwise look only once a minute.
		c.kubectl("wait", "--for=jsonpath={.status.capacity.storage}=2Gi", "--timeout=5m", "pvc/"+name)
	}
	c.wantIn(c.inPod("xfs", "df -h /data"), "1.9G")
	c.inPod("raw", "echo written | dd of=/dev/data conv=fsync")
	c.wantIn(c.Run("head", "--bytes=7", files["raw"]), "written")
	c.awaitOutput(`capacity_bytes{namespace="default",persistentvolumeclaim="moving"} 1.0`, "get", "--raw=/api/v1/nodes/n2/proxy/metrics")
}

func (c twoNodes) unknownDataIsNotFormatted() {
	c.t.Log("a disk with unknown data is not formatted")
	file := c.newClaim("unknown", "Filesystem", "ext4")
	must(c.t, os.WriteFile(file, []byte("precious"), 0))
	must(c.t, os.Truncate(file, 1<<30))
	c.startUser("refused", c.n1, "unknown", asFolder)
	c.plug("unknown", file, c.n1)
	c.awaitOutput("it may contain data", "events", "--for=pod/refused")
	c.wantIn(c.Run("head", "--bytes=8", file), "precious")
}
