package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Config is the effective configuration.
type Config struct {
	Data        string
	Listen      string
	AdminListen string
	// MetricsListen serves /metrics alone; empty: nowhere but at AdminListen.
	MetricsListen string
	Node          string
	Zone          string
	Dev           bool
	ReadyFile     string
	Libvirt       string
	Sim           string
	TLSCert       string
	TLSKey        string
	TLSClientCA   string
	KeyFile       string
	Vault         Vault

	// Store is empty for SQLite in the data folder, or a postgres:// URL.
	Store string
	// AllowAsynchronousStandby accepts that a failover between the hosts of Store can lose commits.
	AllowAsynchronousStandby bool

	Nats Nats
	// PeerListen is where other nodes bring bytes; PeerAdvertise is what they are told.
	PeerListen    string
	PeerAdvertise string

	// PublicURL is where clients reach the API through a gateway. It may be empty.
	PublicURL string
	// SubscriberURL is where event consumers reach the event bus. It may be empty.
	SubscriberURL string

	Access Access
	Images Images
	Moves  Moves

	Takeover Takeover

	Events Events

	VMMetrics VMMetrics

	LogLevel  string
	LogFormat string
	TraceFile string // empty: none
	Pprof     bool

	JobStepTimeout time.Duration
	JobTimeout     time.Duration
	UndoTimeout    time.Duration
	UndoTries      int
	JobQueue       int

	CallTimeout       time.Duration
	ProbeInterval     time.Duration
	InventoryInterval time.Duration
	Concurrency       int
	DriftInterval     time.Duration
	RemoveOrphans     bool

	ActorIdle time.Duration
	// MaxIdleActors bounds the memory that a burst of jobs leaves in use for ActorIdle.
	MaxIdleActors int
	ActorScan     time.Duration

	HistoryKeep time.Duration // 0: for ever
	AuditKeep   time.Duration // 0: for ever
	AuditReads  bool

	APIRate      float64
	APIBurst     int
	APIStreams   int
	Fairness     Fairness
	APIBodyLimit int

	ConsoleLimit time.Duration

	HoldFormats bool

	options *options // of the services
}

// Vault says where the key-encryption key is, if not in the key file.
type Vault struct {
	Address, Mount, Key, Namespace, TokenFile, CAFile string
}

// Setting is one line of the configuration.
type Setting struct {
	Key   string // in hcp.yaml; dots nest
	Usage string
	// IsSwitch settings are true when their flag stands alone.
	IsSwitch bool
	// hasNoEnv settings are not read from the environment: their variable is somebody else's.
	hasNoEnv bool
	set      func(c *Config, v string) error
	get      func(c *Config) string
	// isRedacted reports whether get hides a part of the value. It may be nil.
	isRedacted func(c *Config) bool
}

// Flag is the setting's command line flag: --jobs.step-timeout.
func (s Setting) Flag() string { return strings.ReplaceAll(s.Key, "_", "-") }

// Env is the setting's environment variable: HCP_JOBS__STEP_TIMEOUT; empty when it
// has none.
func (s Setting) Env() string {
	if s.hasNoEnv {
		return ""
	}
	return "HCP_" + strings.ToUpper(strings.ReplaceAll(strings.ReplaceAll(s.Key, ".", "__"), "-", "_"))
}

// Value is what c has for this setting, as text.
func (s Setting) Value(c Config) string { return s.get(&c) }

// Settings returns the settings that no service declares, in the order of the documentation.
func Settings() []Setting {
	general := []Setting{
		text("data", "directory for the database, the key file and other persistent state", func(c *Config) *string { return &c.Data }),
		address("listen", "API listen address; must be loopback unless TLS is configured; port 0 picks a free port", func(c *Config) *string { return &c.Listen }),
		address("admin-listen", "listen address for /livez, /readyz and /metrics; loopback only", func(c *Config) *string { return &c.AdminListen }),
		maybeAddress("metrics-listen", "additional listen address that serves only /metrics, for a remote Prometheus; no TLS or authentication", func(c *Config) *string { return &c.MetricsListen }),
		text("node", "stable name of this node", func(c *Config) *string { return &c.Node }),
		text("zone", "zone (failure domain) in which this node runs", func(c *Config) *string { return &c.Zone }),
		onOff("dev", "development mode with sample projects, tokens and a simulated hypervisor; loopback only", func(c *Config) *bool { return &c.Dev }),
		text("ready-file", "once hcpd is ready, write its addresses, an operator token and (with --dev) tenant tokens to this file", func(c *Config) *string { return &c.ReadyFile }),
		text("libvirt", "with --dev, also register this libvirt URI, for example qemu:///system", func(c *Config) *string { return &c.Libvirt }),
		// HCP_SIM is hcpctl's: what it names is not meant for a hcpd of the same shell.
		flagOnly(text("sim", "with --dev, use the simulated hypervisor at this URL instead of the embedded one", func(c *Config) *string { return &c.Sim })),
		text("tls.cert", "TLS certificate file for the API", func(c *Config) *string { return &c.TLSCert }),
		text("tls.key", "TLS private key file for the API", func(c *Config) *string { return &c.TLSKey }),
		text("tls.client_ca", "PEM file of authorities; if set, every client of the API must present a certificate from one of them",
			func(c *Config) *string { return &c.TLSClientCA }),
		text("key-file", "master key file used to encrypt secrets; defaults to hcp.key in the data directory", func(c *Config) *string { return &c.KeyFile }),
		text("vault.address", "URL of a Vault or OpenBao server whose transit engine holds the master key, for example https://vault:8200; if empty, the key file is used", func(c *Config) *string { return &c.Vault.Address }),
		text("vault.mount", "mount path of the transit engine", func(c *Config) *string { return &c.Vault.Mount }),
		text("vault.key", "name of the transit key", func(c *Config) *string { return &c.Vault.Key }),
		text("vault.namespace", "Vault namespace of the transit engine", func(c *Config) *string { return &c.Vault.Namespace }),
		text("vault.token_file", "file that contains the Vault token; reread for each request", func(c *Config) *string { return &c.Vault.TokenFile }),
		text("vault.ca_file", "CA certificates to trust for Vault, in addition to the system's", func(c *Config) *string { return &c.Vault.CAFile }),
		postgresURL("store", "postgres:// URL of the database shared by all nodes; if empty, SQLite in the data directory is used", func(c *Config) *string { return &c.Store }),
		onOff("allow-asynchronous-standby", "run although store lists several hosts and commits wait for no standby; "+
			"a failover can then lose accepted requests", func(c *Config) *bool { return &c.AllowAsynchronousStandby }),
		natsURLs("nats.url", "comma-separated URLs of external NATS servers; if empty, the embedded server is used", func(c *Config) *string { return &c.Nats.URL }),
		maybeAddress("nats.listen", "client listen address of the embedded NATS server, for event subscribers and for nodes that do not run their own", func(c *Config) *string { return &c.Nats.Listen }),
		maybeAddress("nats.cluster_listen", "listen address of the embedded NATS server for routes from other nodes", func(c *Config) *string { return &c.Nats.ClusterListen }),
		maybeAddress("nats.cluster_advertise", "route address advertised to other NATS servers; defaults to cluster_listen", func(c *Config) *string { return &c.Nats.ClusterAdvertise }),
		addresses("nats.routes", "comma-separated cluster_listen addresses of the other nodes' NATS servers; either two or none", func(c *Config) *string { return &c.Nats.Routes }),
		maybeAddress("peer.listen", "listen address for uploads and console traffic forwarded by other nodes; requires a shared database", func(c *Config) *string { return &c.PeerListen }),
		maybeAddress("peer.advertise", "peer address advertised to other nodes; defaults to peer.listen", func(c *Config) *string { return &c.PeerAdvertise }),
		choice("log.level", "minimum log level", func(c *Config) *string { return &c.LogLevel }, "debug", "info", "warn", "error"),
		choice("log.format", "log format", func(c *Config) *string { return &c.LogFormat }, "auto", "text", "json"),
		text("trace.file", "write traces to this file as OTLP JSON; disabled if empty", func(c *Config) *string { return &c.TraceFile }),
		onOff("pprof", "serve /debug/pprof on the admin listener", func(c *Config) *bool { return &c.Pprof }),
		period("jobs.step_timeout", "timeout for one step of a job", func(c *Config) *time.Duration { return &c.JobStepTimeout }),
		period("jobs.job_timeout", "timeout for a whole job", func(c *Config) *time.Duration { return &c.JobTimeout }),
		period("jobs.undo_timeout", "timeout for rolling back a job", func(c *Config) *time.Duration { return &c.UndoTimeout }),
		count("jobs.undo_tries", "maximum number of rollback attempts", func(c *Config) *int { return &c.UndoTries }),
		count("jobs.queue", "maximum number of queued jobs per VM", func(c *Config) *int { return &c.JobQueue }),
		period("provider.call_timeout", "timeout for one hypervisor call", func(c *Config) *time.Duration { return &c.CallTimeout }),
		period("provider.probe_interval", "interval between cluster health probes", func(c *Config) *time.Duration { return &c.ProbeInterval }),
		period("provider.inventory_interval", "interval between inventory scans of a cluster; extended if scanning would take more than a tenth of the time", func(c *Config) *time.Duration { return &c.InventoryInterval }),
		count("provider.concurrency", "maximum concurrent operations per cluster, unless the cluster's concurrency option overrides it", func(c *Config) *int { return &c.Concurrency }),
		period("provider.drift_interval", "interval between drift repairs of the network, DNS and object storage providers", func(c *Config) *time.Duration { return &c.DriftInterval }),
		onOff("provider.remove_orphans", "let drift repair remove network and DNS objects and S3 keys that have this installation's mark "+
			"and no record in the database, as after a restore", func(c *Config) *bool { return &c.RemoveOrphans }),
		period("actors.idle", "how long an idle VM's actor stays in memory", func(c *Config) *time.Duration { return &c.ActorIdle }),
		count("actors.max_idle", "how many idle VMs stay in memory, and how many other resources; the least recently used are unloaded first",
			func(c *Config) *int { return &c.MaxIdleActors }),
		period("actors.scan", "interval between scans for due jobs", func(c *Config) *time.Duration { return &c.ActorScan }),
		keep("history.keep", "retention period for finished jobs and events, or forever", func(c *Config) *time.Duration { return &c.HistoryKeep }),
		keep("history.keep_audit", "retention period for the audit log, or forever; the remaining rows can still be verified", func(c *Config) *time.Duration { return &c.AuditKeep }),
		onOff("audit.reads", "also record successful reads in the audit log", func(c *Config) *bool { return &c.AuditReads }),
		onOff("formats.hold", "do not enable new data formats, so that a downgrade remains possible", func(c *Config) *bool { return &c.HoldFormats }),
		{Key: "api.rate", Usage: "rate limit per principal, in requests per second",
			get: func(c *Config) string { return strconv.FormatFloat(c.APIRate, 'g', -1, 64) },
			set: func(c *Config, v string) error {
				f, err := strconv.ParseFloat(v, 64)
				if err != nil || f <= 0 {
					return fmt.Errorf("must be a positive number")
				}
				c.APIRate = f
				return nil
			}},
		count("api.burst", "maximum burst of requests per principal", func(c *Config) *int { return &c.APIBurst }),
		count("api.streams", "maximum number of open event streams and console sessions per node", func(c *Config) *int { return &c.APIStreams }),
		count("api.body_limit", "maximum size of a JSON request body, in bytes", func(c *Config) *int { return &c.APIBodyLimit }),
		period("console.limit", "maximum duration of a console session", func(c *Config) *time.Duration { return &c.ConsoleLimit }),
	}
	return slices.Concat(
		general,
		natsCredentialSettings(),
		eventSettings(),
		fairnessSettings(),
		accessSettings(),
		gatewaySettings(),
		subscriberSettings(),
		imageSettings(),
		moveSettings(),
		vmMetricsSettings(),
		takeoverSettings(),
	)
}

func isPort(s string) bool {
	n, err := strconv.Atoi(s)
	return err == nil && n >= 0 && n <= 65535
}

// Default is what holds without file, environment and flags.
func Default(dataHome string) Config {
	return Config{
		Data: dataHome, Listen: "127.0.0.1:8080", AdminListen: "127.0.0.1:8081", Node: "hcp-1",
		Vault:    Vault{Mount: "transit", Key: "hcp"},
		LogLevel: "info", LogFormat: "auto",
		JobStepTimeout: 30 * time.Minute, JobTimeout: 2 * time.Hour, UndoTimeout: time.Hour, UndoTries: 10, JobQueue: 8,
		Moves:       Moves{MaxConcurrent: 2},
		CallTimeout: 30 * time.Second, ProbeInterval: 10 * time.Second, InventoryInterval: 10 * time.Second, Concurrency: 8,
		DriftInterval: 5 * time.Minute, ActorIdle: 5 * time.Minute, ActorScan: 5 * time.Second, MaxIdleActors: 1000,
		Fairness: defaultFairness(),
		APIRate:  5000, APIBurst: 10000, APIStreams: 2000, APIBodyLimit: 1 << 20, ConsoleLimit: 4 * time.Hour,
		Access: defaultAccess(), Images: defaultImages(), Events: defaultEvents(),
		Takeover: defaultTakeover(), VMMetrics: defaultVMMetrics(false),
	}
}
