# The test appends guest.sh to this manifest.
apiVersion: hcp/v1
kind: VM
metadata: {name: db, labels: {tier: db}}
spec:
  image: guest
  flavor: small
  zone: lab
  networks: [lan]
  volumes:
    - {name: data, size_gib: 1}
  user_data: |
