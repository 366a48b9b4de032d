# One resource of every type, each named "this". tests/compat/record.sh applies it to hcpd --dev.

variable "tenant_token" {
  type = string
}

variable "operator_token" {
  type = string
}

provider "lotuscloud" {
  token = var.tenant_token
}

provider "lotuscloud" {
  alias = "operator"
  token = var.operator_token
}

resource "lotuscloud_organization" "this" {
  provider = lotuscloud.operator

  name = "acme"
}

resource "lotuscloud_project" "this" {
  provider = lotuscloud.operator

  name      = "shop"
  org       = lotuscloud_organization.this.id
  bin_hours = 72
}

resource "lotuscloud_quota" "this" {
  provider = lotuscloud.operator

  project = lotuscloud_project.this.id
  limits  = { vms = 20, vcpus = 64, gpus = 0 }
}

resource "lotuscloud_role_binding" "this" {
  provider = lotuscloud.operator

  subject = "group:developers"
  role    = "project-operator"
  project = lotuscloud_project.this.id
}

resource "lotuscloud_policy" "this" {
  provider = lotuscloud.operator

  name    = "owner-label"
  project = lotuscloud_project.this.id
  deny    = "!('owner' in vm.labels)"
  message = "Every VM needs the label owner."
}

resource "lotuscloud_cluster" "this" {
  provider = lotuscloud.operator

  name                = "spare"
  driver              = "sim"
  endpoint            = "http://127.0.0.1:0"
  options             = { hotplug = "true" }
  credentials         = { user = "hcp", password = "compat-password" }
  credentials_version = 1
  unchecked           = true
}

resource "lotuscloud_zone" "this" {
  provider = lotuscloud.operator

  name    = "spare"
  region  = "north"
  members = [{ cluster = lotuscloud_cluster.this.id, cpu_ratio = 4, labels = { disk = "nvme" } }]
}

resource "lotuscloud_network" "this" {
  provider = lotuscloud.operator

  name             = "office"
  zone             = lotuscloud_zone.this.id
  cidr             = "10.20.0.0/24"
  gateway          = "10.20.0.1"
  dns              = ["10.20.0.53"]
  allocation_range = "10.20.0.100-10.20.0.200"
  clusters         = { (lotuscloud_cluster.this.name) = "private" }
}

resource "lotuscloud_gpu_pool" "this" {
  provider = lotuscloud.operator

  name    = "l40s"
  devices = [{ cluster = "local-sim", host = "host-1", device = "0000:3b:00.0" }]
}

resource "lotuscloud_flavor" "this" {
  provider = lotuscloud.operator

  name       = "compact"
  vcpus      = 1
  memory_mib = 256
  disk_gib   = 1
}

resource "lotuscloud_image" "this" {
  provider = lotuscloud.operator

  name      = "base"
  checksum  = sha256("tiny-bios")
  templates = { local-sim = "tiny-bios" }
}

resource "lotuscloud_ssh_key" "this" {
  name       = "alice"
  public_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"
}

resource "lotuscloud_subscription" "this" {
  name        = "expiry"
  target      = "http://127.0.0.1:9/hcp"
  event_types = ["vm.expired"]
  disabled    = true
}

resource "lotuscloud_vpc" "this" {
  name        = "site"
  cidr        = "10.0.0.0/16"
  description = "Café network"
  labels      = { app = "site" }
}

resource "lotuscloud_subnet" "this" {
  name = "front"
  vpc  = lotuscloud_vpc.this.id
  cidr = "10.0.1.0/24"
  zone = "local"
}

resource "lotuscloud_security_group" "this" {
  name = "web"
  vpc  = lotuscloud_vpc.this.id
}

resource "lotuscloud_security_group_rule" "this" {
  name           = "http"
  security_group = lotuscloud_security_group.this.id
  protocol       = "tcp"
  ports          = "80"
  cidr           = "0.0.0.0/0"
}

resource "lotuscloud_placement_group" "this" {
  name = "spread"
  rule = "anti_affinity"
  soft = true
}

resource "lotuscloud_vm" "this" {
  name            = "web"
  image           = lotuscloud_image.this.id
  flavor          = lotuscloud_flavor.this.id
  labels          = { app = "site" }
  nics            = [{ network = lotuscloud_subnet.this.id }]
  security_groups = [lotuscloud_security_group.this.id]
  ssh_keys        = [lotuscloud_ssh_key.this.id]
  placement_group = lotuscloud_placement_group.this.id
  user_data       = "#cloud-config\n"
}

resource "lotuscloud_volume" "this" {
  vm       = lotuscloud_vm.this.id
  name     = "data"
  size_gib = 1
}

resource "lotuscloud_snapshot" "this" {
  vm   = lotuscloud_volume.this.vm_id
  name = "before-upgrade"
}

resource "lotuscloud_volume_snapshot" "this" {
  name   = "empty"
  volume = "shared"
}

resource "lotuscloud_backup" "this" {
  name = "weekly"
  vm   = lotuscloud_snapshot.this.vm_id
}

resource "lotuscloud_backup_schedule" "this" {
  name      = "nightly"
  vm        = lotuscloud_vm.this.id
  cron      = "30 1 * * *"
  keep_last = 3
}

resource "lotuscloud_load_balancer" "this" {
  name      = "site"
  subnet    = lotuscloud_subnet.this.id
  listeners = ["tcp/80"]
  vms       = [lotuscloud_vm.this.id]
}

resource "lotuscloud_floating_ip" "this" {
  name          = "site"
  load_balancer = lotuscloud_load_balancer.this.id
}

resource "lotuscloud_dns_zone" "this" {
  name   = "site"
  domain = "site.example.org"
}

resource "lotuscloud_dns_record" "this" {
  name        = "www"
  zone        = lotuscloud_dns_zone.this.id
  host        = "www"
  type        = "A"
  floating_ip = lotuscloud_floating_ip.this.id
}

resource "lotuscloud_bucket" "this" {
  name      = "assets"
  quota_gib = 5
}

resource "lotuscloud_storage_key" "this" {
  name = "uploader"
}
