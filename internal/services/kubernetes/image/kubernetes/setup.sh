#!/bin/sh
# Creates the users, the links to programs and the pause image.
set -eu
rm -rf /var/lib/etcd/default
systemd-sysusers

# kubectl and kubeadm also support the previous minor version, and the disk is too small for both versions.
ln -rs /opt/kubernetes/1.34/kubectl /opt/kubernetes/1.34/kubeadm /opt/kubernetes/1.33
ln -rs /opt/kubernetes/1.34/kubectl /opt/kubernetes/1.34/kubeadm /usr/local/bin

# Network add-ons install their plugins in this folder.
mkdir -p /opt/cni/bin /etc/cni/net.d
ln -s /usr/lib/cni/* /opt/cni/bin

# The pause image, as the files that a registry would serve. Its shell reaps the orphans of a shared PID namespace.
mkdir -p /usr/lib/hcp-node/registry/v2/pause
cd /usr/lib/hcp-node/registry/v2/pause
mkdir blobs manifests
digest() { echo "sha256:$(sha256sum "$1" | cut -d' ' -f1)"; }
describe() { printf '{"mediaType": "application/vnd.oci.image.%s", "digest": "%s", "size": %d}' "$2" "$(digest "$1")" "$(wc -c <"$1")"; }
tar --create --file layer --directory /bin busybox
cat >config <<END
{
  "architecture": "amd64",
  "os": "linux",
  "config": {
    "User": "65535:65535",
    "Entrypoint": ["/busybox", "sh", "-c", "trap exit INT TERM; while :; do /busybox sleep 9999d & wait; done"]
  },
  "rootfs": {"type": "layers", "diff_ids": ["$(digest layer)"]}
}
END
echo "{\"schemaVersion\": 2, \"config\": $(describe config config.v1+json), \"layers\": [$(describe layer layer.v1.tar)]}" >manifests/1
cp manifests/1 "manifests/$(digest manifests/1)"
for blob in layer config; do mv "$blob" "blobs/$(digest "$blob")"; done
