#!/usr/bin/env bash
# kubectl.sh ARGUMENT...: runs kubectl on the subnet of the cluster of make demo-cloud SERVICES=k8s.
# shellcheck source=deploy/demo/lib.sh
. "$(dirname "$0")/lib.sh"
[ -x "$D/kubectl" ] || die "the cloud demo has no Kubernetes cluster" "run make demo-cloud SERVICES=k8s"
[ "$(id -u)" = 0 ] || exec sudo deploy/demo/kubectl.sh "$@" # sudo would drop the variables below.

on_client() {
  HCP_SERVER=http://127.0.0.1 HCP_PROJECT=$(ready project) HCP_TOKEN=$(ready token) HCP_CONFIG=$D/hcpctl.yaml \
    lab exec client env -u HCP_LAB PATH="$PWD/bin:$PATH" KUBECONFIG="$D/kubeconfig" KUBECACHEDIR="$D/kubecache" NO_PROXY='*' "$@"
}

on_client hcpctl k8s-cluster kubeconfig prod --name prod 2>"$D/kubeconfig.log" || die "$(<"$D/kubeconfig.log")"
on_client "$D/kubectl" "$@"
