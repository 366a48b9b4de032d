# Sourced by cloud.sh: the steps of SERVICES=k8s.
# shellcheck shell=bash

# The cluster has no backups, because the demo's object storage is on the loopback, which guests do not reach.
k8s_create() {
  say "creating a Kubernetes cluster; without KVM, each of its two guests needs minutes to start"
  tenant k8s-cluster get prod >/dev/null 2>&1 ||
    show tenant k8s-cluster create prod --subnet db --flavor medium --members 1 --no-backups --wait-timeout 20m
  tenant node-pool get workers >/dev/null 2>&1 ||
    show tenant node-pool create workers --cluster prod --flavor medium --count 1 --wait-timeout 20m
}

k8s_kubectl() {
  printf '\n\033[1m$ deploy/demo/kubectl.sh %s\033[0m\n' "$*"
  deploy/demo/kubectl.sh "$@"
}

k8s_demo() {
  local root address
  root=$(deploy/servicevm/image.sh --root kubernetes)
  install "$root/usr/local/bin/kubectl" "$D/kubectl"
  service_prepare kubernetes
  k8s_create
  k8s_kubectl apply --filename deploy/demo/k8s-hello.yaml
  k8s_kubectl rollout status deployment/hello --timeout 10m
  k8s_kubectl wait service/hello --for 'jsonpath={.status.loadBalancer.ingress}' --timeout 5m
  tenant floating-ip get hello >/dev/null 2>&1 ||
    show tenant floating-ip create hello --load-balancer "$(tenant load-balancer list -o name | grep -m1 '^default-hello-')"
  address=$(tenant floating-ip get hello -o json | field ip_address)
  printf '\n\033[1m$ deploy/demo/outside.sh curl -s http://%s\033[0m\n' "$address"
  deploy/demo/outside.sh curl --silent --fail --max-time 5 --retry 60 --retry-delay 2 --retry-all-errors "http://$address" ||
    die "the pod does not answer at $address" "run hcpctl k8s-cluster describe prod"
}
