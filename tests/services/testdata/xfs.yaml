# Growing a mounted ext4 needs CAP_SYS_RESOURCE, which a container may lack. Of several default classes, the newest applies.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: xfs
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: volumes.hcp.lotuscloud
parameters: {csi.storage.k8s.io/fstype: xfs}
allowVolumeExpansion: true
