#!/bin/sh
# Creates the users, the links to programs and the pause image.
set -eu
rm -rf /var/lib/etcd/default
systemd-sysusers

# These two also support the previous minor version, and the disk has no room for two of each.
ln -rs /opt/kubernetes/1.34/kubectl /opt/kubernetes/1.34/kubeadm /opt/kubernetes/1.33
ln -rs /opt/kubernetes/1.34/kubectl /opt/kubernetes/1.34/kubeadm /usr/local/bin

# Network add-ons install their plugins in this folder.
mkdir -p /opt/cni/bin /etc/cni/net.d
ln -s /usr/lib/cni/* /opt/cni/bin

# The first process of a pod adopts the orphans if its containers share a PID namespace. Ignoring SIGCHLD reaps them.
mkdir -p /tmp/pause/bin /usr/lib/hcp-node
cd /tmp/pause
cp /bin/busybox bin
tar --create --file layer.tar --mtime=@0 bin
cat >config.json <<END
{
  "architecture": "amd64",
  "os": "linux",
  "config": {"User": "65535:65535", "Entrypoint": ["/bin/busybox", "sh", "-c", "trap '' CHLD; exec /bin/busybox sleep inf"]},
  "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d' ' -f1)"]}
}
END
echo '[{"Config": "config.json", "RepoTags": ["localhost/hcp/pause:1"], "Layers": ["layer.tar"]}]' >manifest.json
tar --create --file /usr/lib/hcp-node/pause.tar manifest.json config.json layer.tar
rm -r /tmp/pause
