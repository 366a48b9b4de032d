# Istio in sidecar mode. Label a namespace with istio-injection=enabled to add its new pods to the mesh.
apiVersion: hcp/v1
kind: K8sAddon
metadata:
  name: istio-base
spec:
  chart: base
  repository: https://istio-release.storage.googleapis.com/charts
  version: 1.30.3
  namespace: istio-system
---
apiVersion: hcp/v1
kind: K8sAddon
metadata:
  name: istiod
spec:
  chart: istiod
  repository: https://istio-release.storage.googleapis.com/charts
  version: 1.30.3
  namespace: istio-system
  requires: [istio-base]
  values: |
    # Clusters have no metrics server. With two replicas, injection continues while a node is drained.
    autoscaleEnabled: false
    replicaCount: 2
    resources:
      requests:
        cpu: 100m
        memory: 256Mi
