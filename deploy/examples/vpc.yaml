# A site in a VPC: two web servers behind a load balancer, with a public address and a DNS name.
# hcpctl apply -f deploy/examples/vpc.yaml
# terraform/vpc/main.tf is the same for Terraform, and docs/users/vpcs.md explains the resources.
apiVersion: hcp/v1
kind: VPC
metadata: {name: site, labels: {app: site}}
spec: {cidr: 10.0.0.0/16}
---
apiVersion: hcp/v1
kind: Subnet
metadata: {name: site-front, labels: {app: site}}
spec: {vpc: site, cidr: 10.0.1.0/24, zone: local}
---
apiVersion: hcp/v1
kind: Subnet
metadata: {name: site-back, labels: {app: site}}
spec: {vpc: site, cidr: 10.0.2.0/24, zone: local}
---
apiVersion: hcp/v1
kind: SecurityGroup
metadata: {name: site-web, labels: {app: site}}
spec: {vpc: site}
---
apiVersion: hcp/v1
kind: SecurityGroup
metadata: {name: site-admin, labels: {app: site}}
spec: {vpc: site}
---
apiVersion: hcp/v1
kind: SecurityGroupRule
metadata: {name: site-http, labels: {app: site}}
spec: {security_group: site-web, protocol: tcp, ports: "80", cidr: 0.0.0.0/0}
---
apiVersion: hcp/v1
kind: SecurityGroupRule
metadata: {name: site-ssh, labels: {app: site}}
spec: {security_group: site-web, protocol: tcp, ports: "22", remote_group: site-admin}
---
apiVersion: hcp/v1
kind: VM
metadata: {name: site-web-1, labels: {app: site, tier: web}}
spec: {image: tiny, flavor: tiny, networks: [site-back], security_groups: [site-web]}
---
apiVersion: hcp/v1
kind: VM
metadata: {name: site-web-2, labels: {app: site, tier: canary}}
spec: {image: tiny, flavor: tiny, networks: [site-back], security_groups: [site-web, site-admin]}
---
apiVersion: hcp/v1
kind: LoadBalancer
metadata: {name: site, labels: {app: site}}
spec:
  subnet: site-front
  listeners: [tcp/80]
  selector: {app: site, tier: web}
  vms: [site-web-2] # It is a member although it lacks the labels.
---
apiVersion: hcp/v1
kind: FloatingIP
metadata: {name: site, labels: {app: site}}
spec: {load_balancer: site}
---
apiVersion: hcp/v1
kind: DNSZone
metadata: {name: site, labels: {app: site}}
spec: {domain: site.example.org}
---
apiVersion: hcp/v1
kind: DNSRecord
metadata: {name: site-www, labels: {app: site}}
spec: {zone: site, host: www, type: A, floating_ip: site}
