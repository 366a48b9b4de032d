# A shop across HCP's services. docs/how-to/deploy-an-application.md explains it, and main.tf is the same for OpenTofu.
# envsubst < application.yaml | hcpctl apply -f -
apiVersion: hcp/v1
kind: VPC
metadata: {name: shop}
spec: {cidr: 10.0.0.0/16}
---
apiVersion: hcp/v1
kind: Subnet
metadata: {name: shop}
spec: {vpc: shop, cidr: 10.0.1.0/24, zone: local}
---
# It has three members, and is backed up continuously to an archive of its own.
apiVersion: hcp/v1
kind: Database
metadata: {name: shop}
spec:
  engine: postgres
  subnet: shop
  flavor: small
  storage_gib: 2
  backup_retention_days: 14
---
apiVersion: hcp/v1
kind: DatabaseUser
metadata: {name: shop}
spec: {database: shop, password: "${SHOP_PASSWORD}"}
---
apiVersion: hcp/v1
kind: LogicalDatabase
metadata: {name: shop}
spec: {database: shop, user: shop}
---
apiVersion: hcp/v1
kind: Secret
metadata: {name: shop-password}
spec: {value: "${SHOP_PASSWORD}"}
---
apiVersion: hcp/v1
kind: Secret
metadata: {name: shop-access-key}
spec: {value: "${SHOP_ACCESS_KEY}"}
---
apiVersion: hcp/v1
kind: Queue
metadata: {name: orders, labels: {app: shop}}
spec: {max_size_mib: 64}
---
apiVersion: hcp/v1
kind: Alarm
metadata: {name: orders-wait}
spec: {metric: queue.age_seconds, above: 60, for: 30s, selector: {app: shop}}
---
apiVersion: hcp/v1
kind: Bucket
metadata: {name: photos}
spec: {quota_gib: 5}
---
apiVersion: hcp/v1
kind: HTTPLoadBalancer
metadata: {name: shop}
spec: {subnet: shop, public: true}
---
apiVersion: hcp/v1
kind: HTTPRoute
metadata: {name: photos}
spec: {load_balancer: shop, path: /photos, bucket: photos}
---
apiVersion: hcp/v1
kind: ContainerService
metadata: {name: shop}
spec:
  subnet: shop
  image: "${SHOP_IMAGE}"
  load_balancer: shop
  min: 2
  max: 4
  health_check_path: /
  env:
    GREETING: Welcome
    HCP_SERVER: "${SHOP_SERVER}"
    HCP_PROJECT: "${HCP_PROJECT}"
  secrets:
    PGPASSWORD: shop-password
    HCP_ACCESS_KEY: shop-access-key
