# Cilium enforces NetworkPolicy as a plugin chained to the built-in network. Addresses, routes and kube-proxy stay as they are.
apiVersion: hcp/v1
kind: K8sAddon
metadata:
  name: cilium
spec:
  chart: cilium
  repository: https://helm.cilium.io
  version: 1.19.6
  namespace: kube-system
  enforces_network_policy: true
  values: |
    cni:
      chainingMode: generic-veth
      chainingTarget: hcp
      exclusive: false
    routingMode: native
    enableIPv4Masquerade: false
    kubeProxyReplacement: false
    # Cilium's own addresses must collide with neither the pods nor the VPC. The default is 10.0.0.0/8.
    ipam:
      operator:
        clusterPoolIPv4PodCIDRList: [198.18.0.0/16]
    # Layer 7 policies are not supported in a chain.
    l7Proxy: false
    envoy:
      enabled: false
    operator:
      replicas: 1
      # The node reports NetworkUnavailable itself.
      setNodeNetworkStatus: false
