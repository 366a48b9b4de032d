# A site in a VPC: two web servers behind a load balancer, with a public address and a DNS name.
# ../../vpc.yaml is the same as a manifest, and docs/users/vpcs.md explains the resources.

terraform {
  required_version = ">= 1.11"

  required_providers {
    lotuscloud = { source = "hcp.internal/lotuscloud/lotuscloud" }
  }
}

# The server, the project and the token come from HCP_SERVER, HCP_PROJECT and HCP_TOKEN.
provider "lotuscloud" {}

variable "zone" {
  description = "The zone of the subnets and VMs."
  type        = string
  default     = "local"
}

variable "image" {
  description = "The image of the VMs."
  type        = string
  default     = "tiny"
}

resource "lotuscloud_vpc" "site" {
  name = "site"
  cidr = "10.0.0.0/16"
}

resource "lotuscloud_subnet" "front" {
  name = "site-front"
  vpc  = lotuscloud_vpc.site.id
  cidr = "10.0.1.0/24"
  zone = var.zone
}

resource "lotuscloud_subnet" "back" {
  name = "site-back"
  vpc  = lotuscloud_vpc.site.id
  cidr = "10.0.2.0/24"
  zone = var.zone
}

resource "lotuscloud_security_group" "web" {
  name = "site-web"
  vpc  = lotuscloud_vpc.site.id
}

resource "lotuscloud_security_group" "admin" {
  name = "site-admin"
  vpc  = lotuscloud_vpc.site.id
}

resource "lotuscloud_security_group_rule" "http" {
  name           = "site-http"
  security_group = lotuscloud_security_group.web.id
  protocol       = "tcp"
  ports          = "80"
  cidr           = "0.0.0.0/0"
}

resource "lotuscloud_security_group_rule" "ssh" {
  name           = "site-ssh"
  security_group = lotuscloud_security_group.web.id
  protocol       = "tcp"
  ports          = "22"
  remote_group   = lotuscloud_security_group.admin.id
}

resource "lotuscloud_vm" "web" {
  name            = "site-web-1"
  image           = var.image
  flavor          = "tiny"
  labels          = { app = "site", tier = "web" }
  nics            = [{ network = lotuscloud_subnet.back.id }]
  security_groups = [lotuscloud_security_group.web.id]

  # A VM in the recycle bin would keep its subnet and its groups from being destroyed.
  skip_recycle_bin = true
}

resource "lotuscloud_vm" "canary" {
  name             = "site-web-2"
  image            = var.image
  flavor           = "tiny"
  labels           = { app = "site", tier = "canary" }
  nics             = [{ network = lotuscloud_subnet.back.id }]
  security_groups  = [lotuscloud_security_group.web.id, lotuscloud_security_group.admin.id]
  skip_recycle_bin = true
}

resource "lotuscloud_load_balancer" "site" {
  name      = "site"
  subnet    = lotuscloud_subnet.front.id
  listeners = ["tcp/80"]
  selector  = { app = "site", tier = "web" }
  vms       = [lotuscloud_vm.canary.id] # It is a member although it lacks the labels.
}

resource "lotuscloud_floating_ip" "site" {
  name          = "site"
  load_balancer = lotuscloud_load_balancer.site.id
}

resource "lotuscloud_dns_zone" "site" {
  name   = "site"
  domain = "site.example.org"
}

resource "lotuscloud_dns_record" "www" {
  name        = "site-www"
  zone        = lotuscloud_dns_zone.site.id
  host        = "www"
  type        = "A"
  floating_ip = lotuscloud_floating_ip.site.id
}

output "address" {
  description = "The public IP address of the site."
  value       = lotuscloud_floating_ip.site.ip_address
}
