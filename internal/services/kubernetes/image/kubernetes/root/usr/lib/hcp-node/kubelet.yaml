apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: false}
  x509: {clientCAFile: /run/hcp-node/ca.crt}
authorization: {mode: Webhook}
rotateCertificates: true
serverTLSBootstrap: true
cgroupDriver: systemd
clusterDNS: [169.254.20.10]
clusterDomain: cluster.local
resolvConf: /run/systemd/resolve/resolv.conf
failSwapOn: false
makeIPTablesUtilChains: false
serializeImagePulls: false
maxParallelImagePulls: 4
# Unused images go before pods are evicted, which starts at 85%.
imageGCHighThresholdPercent: 80
imageGCLowThresholdPercent: 70
shutdownGracePeriod: 30s
shutdownGracePeriodCriticalPods: 10s
