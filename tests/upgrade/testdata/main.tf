# It uses only what the provider of release 48b4a5ad has.

variable "tier" {
  default = "web"
}

resource "lotuscloud_vpc" "site" {
  name = "site"
  cidr = "10.0.0.0/16"
}

resource "lotuscloud_subnet" "front" {
  name = "front"
  vpc  = lotuscloud_vpc.site.id
  cidr = "10.0.1.0/24"
  zone = "lab"
}

resource "lotuscloud_security_group" "web" {
  name = "web"
  vpc  = lotuscloud_vpc.site.id
}

resource "lotuscloud_security_group_rule" "http" {
  name           = "http"
  security_group = lotuscloud_security_group.web.id
  protocol       = "tcp"
  ports          = "80"
  cidr           = "0.0.0.0/0"
}

resource "lotuscloud_vm" "web" {
  name             = "web"
  image            = "guest"
  flavor           = "small"
  labels           = { app = "site", tier = var.tier }
  nics             = [{ network = lotuscloud_subnet.front.id }]
  security_groups  = [lotuscloud_security_group.web.id]
  user_data        = file("guest.sh")
  skip_recycle_bin = true
}

resource "lotuscloud_volume" "uploads" {
  vm       = lotuscloud_vm.web.id
  name     = "uploads"
  size_gib = 1
}

resource "lotuscloud_load_balancer" "site" {
  name      = "site"
  subnet    = lotuscloud_subnet.front.id
  listeners = ["tcp/80"]
  selector  = { app = "site" }
}

resource "lotuscloud_floating_ip" "site" {
  name          = "site"
  load_balancer = lotuscloud_load_balancer.site.id
}

resource "lotuscloud_dns_zone" "site" {
  name   = "site"
  domain = "example.org"
}

resource "lotuscloud_dns_record" "www" {
  name        = "www"
  zone        = lotuscloud_dns_zone.site.id
  host        = "www"
  type        = "A"
  floating_ip = lotuscloud_floating_ip.site.id
}

resource "lotuscloud_bucket" "photos" {
  name      = "photos"
  quota_gib = 1
}

resource "lotuscloud_backup_schedule" "yearly" {
  name = "yearly"
  vm   = lotuscloud_vm.web.id
  cron = "0 0 1 1 *"
}
