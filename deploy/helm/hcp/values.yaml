# Nodes of the control plane. Each takes a share of the hypervisors' clusters.
replicas: 2

image:
  repository: localhost/hcp # load the archive of make package, or push it to a registry of yours
  tag: ""                   # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The chart makes no secrets: these must be there before.
secrets:
  # The key "url" is the postgres:// URL of the store, password included.
  store: hcp-store
  # The key "hcp.key" is a file made by: hcpd new-key hcp.key
  # Set it to "" if the master key is in Vault.
  key: hcp-key
  # Type kubernetes.io/tls, for the names of the service.
  tls: hcp-tls
  # Optional: the key "url" is the URL of a NATS with a user and a password, in place of nats.url.
  nats: ""
  # Optional: the key "identity-providers.yaml" is a providers file with client secrets, in place of identityProviders.
  identityProviders: ""

# The secret of the certificate has the authority that signed it, too, as ca.crt.
hasOwnAuthority: true

nats:
  url: "" # servers of your NATS, comma separated: one, or three

# Settings of hcpd, as docs/operators/configuration.md names them: jobs.queue: 16
settings: {}

# The "providers" list of the identity_providers file.
identityProviders: []

# Files and variables for hcpd, such as CA certificates, NATS credentials, a Vault token or OTEL_ variables.
extraVolumes: []
extraVolumeMounts: []
extraEnv: []

# Containers beside hcpd, such as a Vault agent.
initContainers: []
extraContainers: []

serviceAccount:
  create: false
  name: ""              # empty: the release's name if it is created, otherwise "default"
  annotations: {}
  automountToken: false # hcpd does not use the token; a Vault agent does

service:
  type: ClusterIP
  port: 443
  annotations: {}

# The volume of each node holds image files on their way to the clusters, the heads of the audit log and, without an
# external NATS server, the event stream (settings: events.max_mib).
storage:
  size: 50Gi
  className: ""

resources:
  requests: {cpu: 500m, memory: 256Mi}
  limits: {memory: 1Gi}

# Who may reach the API and the embedded event bus; empty: everybody. Peers of a NetworkPolicy.
networkPolicy:
  enabled: true
  from: []

# /metrics on port 9464 of each pod, without authentication, and who may reach it.
metrics:
  enabled: false
  from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
  # Objects for the Prometheus Operator. Give them the labels that your Prometheus selects.
  serviceMonitor: {enabled: false, labels: {}}
  prometheusRule: {enabled: false, labels: {}}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboards: {enabled: false, labels: {grafana_dashboard: "1"}}

# Spread the pods over zones, and give each node the zone in its pod's label topology.kubernetes.io/zone.
zoneAware: false

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
