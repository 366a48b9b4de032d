# A shop across HCP's services. docs/how-to/deploy-an-application.md explains it, and application.yaml is the same as a manifest.

terraform {
  required_version = ">= 1.11"

  required_providers {
    lotuscloud = { source = "hcp.internal/lotuscloud/lotuscloud" }
  }
}

# The server and the token come from HCP_SERVER and HCP_TOKEN.
provider "lotuscloud" {
  project = var.project
}

variable "project" {
  description = "The project of the shop."
  type        = string
}

variable "server" {
  description = "The URL at which the containers reach HCP."
  type        = string
}

variable "image" {
  description = "The container image of the web service."
  type        = string
}

variable "access_key" {
  description = "The access key of the service account shop."
  type        = string
  ephemeral   = true
}

resource "lotuscloud_vpc" "shop" {
  name = "shop"
  cidr = "10.0.0.0/16"
}

resource "lotuscloud_subnet" "shop" {
  name = "shop"
  vpc  = lotuscloud_vpc.shop.id
  cidr = "10.0.1.0/24"
  zone = "local"
}

# It has three members, and is backed up continuously to an archive of its own.
resource "lotuscloud_database" "shop" {
  name                  = "shop"
  engine                = "postgres"
  subnet                = lotuscloud_subnet.shop.id
  flavor                = "small"
  storage_gib           = 2
  backup_retention_days = 14
}

resource "lotuscloud_database_user" "shop" {
  name     = "shop"
  database = lotuscloud_database.shop.id
}

resource "lotuscloud_logical_database" "shop" {
  name     = "shop"
  database = lotuscloud_database.shop.id
  user     = lotuscloud_database_user.shop.id
}

# A write-only value is sent only when its version changes, so the version follows the user.
resource "lotuscloud_secret" "password" {
  name             = "shop-password"
  value_wo         = lotuscloud_database_user.shop.password
  value_wo_version = parseint(substr(sha1(lotuscloud_database_user.shop.id), 0, 7), 16)
}

resource "lotuscloud_secret" "access_key" {
  name             = "shop-access-key"
  value_wo         = var.access_key
  value_wo_version = 1
}

resource "lotuscloud_queue" "orders" {
  name         = "orders"
  labels       = { app = "shop" }
  max_size_mib = 64
}

resource "lotuscloud_alarm" "orders_wait" {
  name     = "orders-wait"
  metric   = "queue.age_seconds"
  above    = 60
  for      = "30s"
  selector = { app = "shop" }
}

resource "lotuscloud_bucket" "photos" {
  name      = "photos"
  quota_gib = 5
}

resource "lotuscloud_http_load_balancer" "shop" {
  name   = "shop"
  subnet = lotuscloud_subnet.shop.id
  public = true
}

resource "lotuscloud_http_route" "photos" {
  name          = "photos"
  load_balancer = lotuscloud_http_load_balancer.shop.id
  path          = "/photos"
  bucket        = lotuscloud_bucket.photos.id
}

resource "lotuscloud_container_service" "shop" {
  name              = "shop"
  subnet            = lotuscloud_subnet.shop.id
  image             = var.image
  load_balancer     = lotuscloud_http_load_balancer.shop.id
  min               = 2
  max               = 4
  health_check_path = "/"

  env = {
    GREETING    = "Welcome"
    HCP_SERVER  = var.server
    HCP_PROJECT = var.project
  }

  # A new version of a secret makes a new revision.
  secrets = {
    PGPASSWORD     = "${lotuscloud_secret.password.name}@${lotuscloud_secret.password.latest_version}"
    HCP_ACCESS_KEY = "${lotuscloud_secret.access_key.name}@${lotuscloud_secret.access_key.latest_version}"
  }

  # A destroy must stop the orders before it drops their table.
  depends_on = [lotuscloud_logical_database.shop, lotuscloud_queue.orders]
}

output "address" {
  value = lotuscloud_http_load_balancer.shop.public_ip_address
}
