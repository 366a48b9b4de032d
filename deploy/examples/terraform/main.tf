# Two web servers on different hosts, and a database server with a data volume.
# docs/users/terraform.md explains how to install the provider and apply this configuration.

terraform {
  required_version = ">= 1.11"

  required_providers {
    lotuscloud = { source = "hcp.internal/lotuscloud/lotuscloud" }
  }
}

# The server, the project and the token come from HCP_SERVER, HCP_PROJECT and HCP_TOKEN.
provider "lotuscloud" {}

variable "zone" {
  description = "The zone of the VMs. Use libvirt with make demo."
  type        = string
  default     = "local"
}

variable "image" {
  description = "The image of the VMs. Use tiny-linux with make demo."
  type        = string
  default     = "tiny"
}

variable "web_count" {
  description = "The number of web servers."
  type        = number
  default     = 2
}

resource "lotuscloud_placement_group" "web" {
  name = "shop-web"
  rule = "anti_affinity"
  soft = true # A zone with a single host still accepts the VMs.
}

resource "lotuscloud_vm" "web" {
  count = var.web_count

  name            = "shop-web-${count.index + 1}"
  zone            = var.zone
  image           = var.image
  flavor          = "tiny"
  labels          = { app = "shop", tier = "web" }
  placement_group = lotuscloud_placement_group.web.id
  wait_for_ip     = true

  # A VM in the recycle bin would keep the placement group from being destroyed.
  skip_recycle_bin = true
}

resource "lotuscloud_vm" "db" {
  name   = "shop-db"
  zone   = var.zone
  image  = var.image
  flavor = "tiny"
  labels = { app = "shop", tier = "db" }
}

resource "lotuscloud_volume" "db" {
  vm       = lotuscloud_vm.db.id
  name     = "data"
  size_gib = 1
}

output "web_addresses" {
  description = "The IP addresses of the web servers, by name."
  value       = { for vm in lotuscloud_vm.web : vm.name => vm.ip_address }
}
