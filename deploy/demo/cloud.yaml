# What make demo-cloud applies: two web servers in a VPC, behind a load balancer with a public address and a name.
apiVersion: hcp/v1
kind: VPC
metadata: {name: shop}
spec: {cidr: 10.0.0.0/16}
---
apiVersion: hcp/v1
kind: Subnet
metadata: {name: web}
spec: {vpc: shop, cidr: 10.0.1.0/24, zone: kvm}
---
apiVersion: hcp/v1
kind: SecurityGroup
metadata: {name: web}
spec: {vpc: shop}
---
apiVersion: hcp/v1
kind: SecurityGroupRule
metadata: {name: http}
spec: {security_group: web, protocol: tcp, ports: "80", cidr: 0.0.0.0/0}
---
apiVersion: hcp/v1
kind: PlacementGroup
metadata: {name: web}
spec: {rule: anti_affinity, soft: true}
---
apiVersion: hcp/v1
kind: VM
metadata:
  name: web-1
  labels: {role: web}
spec:
  image: tiny-linux
  flavor: tiny
  zone: kvm
  placement_group: web
  networks: [web]
  security_groups: [web]
  user_data: |
    #!/bin/sh
    mkdir /www && hostname >/www/index.html && httpd -h /www
---
apiVersion: hcp/v1
kind: VM
metadata:
  name: web-2
  labels: {role: web}
spec:
  image: tiny-linux
  flavor: tiny
  zone: kvm
  placement_group: web
  networks: [web]
  security_groups: [web]
  user_data: |
    #!/bin/sh
    mkdir /www && hostname >/www/index.html && httpd -h /www
---
apiVersion: hcp/v1
kind: LoadBalancer
metadata: {name: web}
spec:
  subnet: web
  listeners: [tcp/80]
  selector: {role: web}
  health_interval_s: 2
---
apiVersion: hcp/v1
kind: FloatingIP
metadata: {name: www}
spec: {load_balancer: web}
---
apiVersion: hcp/v1
kind: DNSZone
metadata: {name: shop}
spec: {domain: shop.example}
---
apiVersion: hcp/v1
kind: DNSRecord
metadata: {name: www}
spec: {zone: shop, host: www, type: A, floating_ip: www}
