#!/usr/bin/env bash
# kubeadm.sh STEP ADDRESS: the steps that set up a cluster by hand, in two machines of the kubernetes image.
set -euo pipefail
address=$2 token=byhand.0123456789abcdef bin=/opt/kubernetes/1.34
export PATH=$bin:$PATH KUBECONFIG=/etc/kubernetes/super-admin.conf

# api PATH is cheaper than kubectl, so that waiting takes little from what it waits for.
api() { timeout 5 openssl s_client -quiet -connect "$address:6443" <<<"GET $1 HTTP/1.0"$'\r\n\r' 2>/dev/null || true; }

case $1 in
reset-member)
  systemctl stop hcp-agent
  systemctl stop 'hcp-control-*'
  ip netns exec tenant nft flush ruleset
  ;;
reset-node)
  systemctl stop hcp-node
  systemctl stop hcp-kubelet hcp-kube-proxy hcp-coredns
  rm -rf /var/lib/kubelet/* /etc/cni/net.d/*
  systemctl restart containerd
  cat >/etc/systemd/system/kubelet.service <<END
[Service]
ExecStart=$bin/kubelet --config=/var/lib/kubelet/config.yaml --fail-swap-on=false \
  --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf
END
  systemctl daemon-reload
  ;;
init)
  cat >/run/kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
bootstrapTokens: [{token: $token}]
localAPIEndpoint: {advertiseAddress: $address}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version --output=short)
etcd: {local: {dataDir: /srv/data/by-hand}}
networking: {podSubnet: 10.244.0.0/16}
END
  phase() { kubeadm init phase "$@" --config=/run/kubeadm.yaml; }
  phase certs all
  phase kubeconfig all
  phase etcd local
  phase control-plane all
  for program in etcd kube-apiserver kube-controller-manager kube-scheduler; do
    # The image's etcd lacks these two options.
    mapfile -t flags < <(sed -n '/feature-gates\|watch-progress/d; s/^ *- --/--/p' "/etc/kubernetes/manifests/$program.yaml")
    systemd-run --unit="by-hand-$program" --property=NetworkNamespacePath=/run/netns/tenant "$program" "${flags[@]}"
  done
  until [[ $(api /readyz) = *'200 OK'* ]]; do sleep 0.2; done
  phase upload-config all
  phase bootstrap-token
  ;;
join)
  echo '{"cniVersion": "1.0.0", "name": "pods", "type": "bridge", "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}' \
    >/etc/cni/net.d/pods.conf
  kubeadm join "$address:6443" --token=$token --discovery-token-unsafe-skip-ca-verification --skip-phases=preflight
  # kubeadm returns when the kubelet has its certificate, which may be before it has registered the node.
  for state in create condition=Ready; do
    kubectl --kubeconfig=/etc/kubernetes/kubelet.conf wait "node/$HOSTNAME" --for=$state --timeout=1m
  done
  ;;
esac
