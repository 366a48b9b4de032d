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

resource "lotuscloud_independent_volume" "this" {
  name     = "uploads"
  size_gib = 1
  near_vm  = lotuscloud_vm.this.id
  key      = lotuscloud_key.this.id
}

resource "lotuscloud_volume_attachment" "this" {
  volume = lotuscloud_independent_volume.this.id
  vm     = lotuscloud_backup.this.vm
}

resource "lotuscloud_virtual_ip" "this" {
  name   = "router"
  subnet = lotuscloud_subnet.this.id
}

resource "lotuscloud_route" "this" {
  name        = "office"
  vpc         = lotuscloud_vpc.this.id
  destination = "192.168.0.0/16"
  next_hop    = lotuscloud_vm.this.id
}

resource "lotuscloud_vpc" "peer" {
  name = "tools"
  cidr = "10.1.0.0/16"
}

resource "lotuscloud_vpc_peering" "this" {
  name     = "tools"
  vpc      = lotuscloud_vpc.this.id
  peer_vpc = lotuscloud_vpc.peer.id
}

resource "lotuscloud_private_zone" "this" {
  name   = "site"
  vpc    = lotuscloud_vpc.this.id
  domain = "site.internal"
}

resource "lotuscloud_private_record" "this" {
  name      = "db"
  zone      = lotuscloud_private_zone.this.id
  host      = "db"
  addresses = ["10.0.1.20"]
}

resource "lotuscloud_operator_subscription" "this" {
  provider = lotuscloud.operator

  name        = "expiry"
  target      = "http://127.0.0.1:9/hcp"
  event_types = ["vm.expired"]
  disabled    = true
}

resource "lotuscloud_price_list" "this" {
  provider = lotuscloud.operator

  name       = "standard"
  currency   = "EUR"
  valid_from = "2026-01-01"
  prices     = [{ meter = "vcpus", per = "hour", price = "0.01" }]
}

resource "lotuscloud_budget" "this" {
  name       = "monthly"
  amount     = "500"
  thresholds = ["80", "100"]

  depends_on = [lotuscloud_price_list.this]
}

resource "lotuscloud_alarm" "this" {
  name   = "busy"
  metric = "cpu_percent"
  above  = 90
  for    = "1h"
}

resource "lotuscloud_key" "this" {
  name          = "orders"
  rotation_days = 90
}

resource "lotuscloud_secret" "this" {
  name             = "password"
  value_wo         = "compat-password"
  value_wo_version = 1
}

resource "lotuscloud_queue" "this" {
  name                       = "jobs"
  visibility_timeout_seconds = 60
}

resource "lotuscloud_topic" "this" {
  name = "sales"
}

resource "lotuscloud_topic_subscription" "this" {
  name  = "billing"
  topic = lotuscloud_topic.this.id
  queue = lotuscloud_queue.this.id
}

# No zone has this network, so the services below stay simulated.
resource "lotuscloud_managed_service" "this" {
  provider = lotuscloud.operator

  name      = "postgres"
  engine    = "postgres"
  image     = "tiny"
  network   = "services"
  endpoints = ["192.0.2.10:7443"]
}

resource "lotuscloud_database" "this" {
  name        = "orders"
  engine      = "postgres"
  subnet      = lotuscloud_subnet.this.id
  flavor      = "small"
  storage_gib = 1
}

resource "lotuscloud_database_user" "this" {
  name     = "shop"
  database = lotuscloud_database.this.id
}

resource "lotuscloud_logical_database" "this" {
  name     = "shop"
  database = lotuscloud_database.this.id
  user     = lotuscloud_database_user.this.id
}

resource "lotuscloud_database_archive" "this" {
  name     = "spare"
  database = lotuscloud_database.this.id
}

resource "lotuscloud_k8s_addon" "this" {
  provider = lotuscloud.operator

  name    = "metrics"
  chart   = "oci://registry.invalid/charts/metrics"
  version = "1.0.0"
}

resource "lotuscloud_k8s_cluster" "this" {
  name    = "prod"
  subnet  = lotuscloud_subnet.this.id
  flavor  = "medium"
  members = 1
  addons  = [lotuscloud_k8s_addon.this.id]
}

resource "lotuscloud_node_pool" "this" {
  name          = "workers"
  cluster       = lotuscloud_k8s_cluster.this.id
  flavor        = "medium"
  desired_count = 1
}

resource "lotuscloud_k8s_archive" "this" {
  name    = "spare"
  cluster = lotuscloud_k8s_cluster.this.id
}

resource "lotuscloud_http_load_balancer" "this" {
  name   = "edge"
  subnet = lotuscloud_subnet.this.id
}

resource "lotuscloud_http_route" "this" {
  name          = "shop"
  load_balancer = lotuscloud_http_load_balancer.this.id
  hosts         = ["shop.example.org"]
}

resource "lotuscloud_http_target" "this" {
  name    = "web"
  route   = lotuscloud_http_route.this.id
  backend = lotuscloud_vm.this.id
}

resource "lotuscloud_cache_policy" "this" {
  name  = "static"
  route = lotuscloud_http_route.this.id
  rules = [{ path_suffix = ".css", ttl_seconds = 3600 }]
}

resource "lotuscloud_waf_policy" "this" {
  name          = "edge"
  load_balancer = lotuscloud_http_load_balancer.this.id
}

# The certificate is self-signed, and valid on the date that a recording sets. Its key protects nothing.
resource "lotuscloud_certificate" "this" {
  name          = "shop"
  load_balancer = lotuscloud_http_load_balancer.this.id
  certificate   = <<-PEM
    -----BEGIN CERTIFICATE-----
    MIIBRDCB6qADAgECAgEBMAoGCCqGSM49BAMCMBsxGTAXBgNVBAMMEHNob3AuZXhh
    bXBsZS5vcmcwHhcNMjYwMTAxMDAwMDAwWhcNMjcwMTAxMDAwMDAwWjAbMRkwFwYD
    VQQDDBBzaG9wLmV4YW1wbGUub3JnMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE
    jchU57c6DVq6DqEL8mzng92HwpDAMYIRuJ0AkfBekCGfb05C8zjdT/L71/D6xYLy
    949b+JY3/De1GNbIDTyhj6MfMB0wGwYDVR0RBBQwEoIQc2hvcC5leGFtcGxlLm9y
    ZzAKBggqhkjOPQQDAgNJADBGAiEAwh+f68ajJU5chiw68aWJ/D2sjMXdGR5b7mh4
    xX4XsFcCIQCIGYvnQmDU8VEQXM+a7YLHvDSX9fzxUYb6zWc2WEcKfg==
    -----END CERTIFICATE-----
  PEM
  private_key   = <<-PEM
    -----BEGIN PRIVATE KEY-----
    MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgOtrUTEEt36LENdre
    wtSwNrLxJ7YTNcqLxRa4jUDqQYihRANCAASNyFTntzoNWroOoQvybOeD3YfCkMAx
    ghG4nQCR8F6QIZ9vTkLzON1P8vvX8PrFgvL3j1v4ljf8N7UY1sgNPKGP
    -----END PRIVATE KEY-----
  PEM
}

resource "lotuscloud_container_environment" "this" {
  name   = "apps"
  subnet = lotuscloud_subnet.this.id
}

resource "lotuscloud_container_service" "this" {
  name   = "shop"
  subnet = lotuscloud_container_environment.this.subnet
  image  = "registry.invalid/shop:1.2"
}

resource "lotuscloud_function_runtime" "this" {
  provider = lotuscloud.operator

  name     = "python"
  language = "python"
  image    = "registry.invalid/python:3.13"
}

# The archive has the file main.py, whose handler returns "hello".
resource "lotuscloud_function_source" "this" {
  name               = "hello"
  archive_wo_version = 1
  archive_base64_wo = join("", [
    "UEsDBBQAAAAAAAAAIVzdxJdgJwAAACcAAAAHAAAAbWFpbi5weWRlZiBoYW5kbGVyKGV2ZW50KToKICAgIHJldHVybiAiaGVsbG8iClBL",
    "AQIUAxQAAAAAAAAAIVzdxJdgJwAAACcAAAAHAAAAAAAAAAAAAACAAQAAAABtYWluLnB5UEsFBgAAAAABAAEANQAAAEwAAAAAAA==",
  ])
}

resource "lotuscloud_function" "this" {
  name    = "hello"
  subnet  = lotuscloud_container_environment.this.subnet
  runtime = lotuscloud_function_runtime.this.id
  source  = lotuscloud_function_source.this.id
}

resource "lotuscloud_vpn_gateway" "this" {
  name        = "office"
  subnet      = lotuscloud_subnet.this.id
  client_cidr = "10.200.0.0/24"
}

resource "lotuscloud_vpn_peer" "this" {
  name                 = "laptop"
  gateway              = lotuscloud_vpn_gateway.this.id
  public_key           = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo="
  allowed_destinations = ["10.0.1.0/24"]
}

resource "lotuscloud_share" "this" {
  name     = "files"
  subnet   = lotuscloud_subnet.this.id
  size_gib = 10
}

resource "lotuscloud_share_snapshot" "this" {
  name  = "monday"
  share = lotuscloud_share.this.id
}
