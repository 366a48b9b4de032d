// Package databases is managed PostgreSQL, MySQL and MongoDB: the kinds database, database-user, logical-database and
// database-archive. Their steps edit the documents of a group of service VMs, and never connect to a server. Start reading at Kind.
package databases

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// The names of the kinds.
const (
	KindDatabase = "database"
	KindUser     = "database-user"
	KindLogical  = "logical-database"
	KindArchive  = "database-archive"
)

const lrnService = "dbaas"

// Kinds returns the kinds of the service.
func Kinds() kind.Registry { return kind.Registry{Kind(), userKind(), logicalKind(), archiveKind()} }

// Spec is what users set.
type Spec struct {
	Engine        string `json:"engine" kind:"immutable,column" enum:"postgres,mysql,mongodb" doc:"The database engine"`
	Subnet        string `json:"subnet" ref:"subnet" edge:"connected_to" doc:"The subnet of its members and endpoints. It cannot be changed"`
	Flavor        string `json:"flavor" kind:"column" minLength:"1" maxLength:"256" doc:"The flavor of each member. A change replaces them one at a time"`
	Members       int    `json:"members,omitempty" kind:"column,default=3" minimum:"0" maximum:"3" doc:"1, or 3 for automatic failover. Defaults to 3, and cannot be changed"`
	StorageGiB    int    `json:"storage_gib" minimum:"1" maximum:"16384" doc:"The minimum size of each member's volume, in GiB"`
	MaxStorageGiB int    `json:"max_storage_gib,omitempty" minimum:"0" maximum:"65536" doc:"The size up to which the volumes grow by themselves. Defaults to four times storage_gib"`

	AllowedCIDRs      []string          `json:"allowed_cidrs,omitempty" label:"Allowed CIDRs" maxItems:"64" doc:"The IPv4 ranges that may connect. Defaults to the subnet"`
	Password          string            `json:"password,omitempty" kind:"secret,once" maxLength:"128" doc:"The password of the user admin. Defaults to a random one, which is shown only once"`
	Durability        string            `json:"durability,omitempty" kind:"default=synchronous" enum:"synchronous,asynchronous" doc:"With asynchronous, a commit does not wait for a replica, and a failover can lose it. Defaults to synchronous"`
	Parameters        map[string]string `json:"parameters,omitempty" doc:"Parameters from the engine's allow list, such as work_mem=16MB for PostgreSQL"`
	Extensions        []string          `json:"extensions,omitempty" maxItems:"64" doc:"PostgreSQL extensions from the allow list to create in the logical database app. Removing one here does not drop it"`
	MaintenanceWindow string            `json:"maintenance_window,omitempty" kind:"default=sun:03:00" maxLength:"16" doc:"The start, in UTC, of the four hours a week in which an upgrade may begin. Defaults to sun:03:00"`

	NoBackups           bool   `json:"no_backups,omitempty" doc:"Create it without an archive, and do not report that as a fault"`
	BackupRetentionDays int    `json:"backup_retention_days,omitempty" kind:"default=7" minimum:"0" maximum:"90" doc:"How many days back a restore can go. Defaults to 7"`
	RestoreFrom         string `json:"restore_from,omitempty" maxLength:"256" doc:"The database or database archive whose data it starts with. An update can only clear it"`
	RestoreTime         string `json:"restore_time,omitempty" maxLength:"64" doc:"The time to restore to (RFC 3339). Defaults to the end of the archive"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, requests to delete it, its logical databases or its archive are rejected"`
}

// Status is what HCP sets.
type Status struct {
	Endpoint      string         `json:"endpoint,omitempty" kind:"column" doc:"The IP address that follows the primary. The port is 5432 for PostgreSQL, 6432 for its PgBouncer, 3306 for MySQL and 27017 for MongoDB"`
	ReadEndpoint  string         `json:"read_endpoint,omitempty" doc:"The IP address of a replica, or of the primary while no replica serves"`
	CACertificate string         `json:"ca_certificate,omitempty" label:"CA certificate" doc:"The certificate with which clients verify both endpoints, in PEM"`
	Version       string         `json:"version,omitempty" doc:"The version of the server on the primary"`
	Primary       string         `json:"primary,omitempty" doc:"The member that took writes last"`
	Members       []MemberStatus `json:"member_status,omitempty" doc:"The role and health of each member"`
	AllocatedGiB  int            `json:"allocated_gib,omitempty" doc:"The present size of each member's volume, in GiB"`
	Databases     []string       `json:"logical_databases,omitempty" doc:"The logical databases that the server has"`
	Archive       string         `json:"archive,omitempty" doc:"The ID of the database archive that has its backups"`
	LastBackupAt  string         `json:"last_backup_at,omitempty" doc:"When the last base backup finished"`
	MemberSecret  string         `json:"member_secret,omitempty" kind:"immutable,secret" doc:"The key with which HCP enrolls the members. It is never returned"`

	Private private `json:"private"`
}

// MemberStatus is what tenants see of a member.
type MemberStatus struct {
	Name    string `json:"name" doc:"The member's name"`
	Role    string `json:"role" enum:"primary,synchronous-replica,replica,unknown" doc:"Its role"`
	Health  string `json:"health" enum:"healthy,unhealthy,silent,lost" doc:"Its health. A silent member does not report, but may still serve"`
	Address string `json:"address" doc:"Its own IP address, which changes when it is replaced"`
}

type private struct {
	Group       servicevms.State `json:"group"`
	Source      string           `json:"source,omitempty"` // the archive that restore_from meant
	IsBackingUp bool             `json:"backing_up,omitempty"`
	// SourceDatabase is the database of Source, whose primary expires its backups.
	SourceDatabase string `json:"source_database,omitempty"`
	// IsArchived is set while it refuses clients, and its archive has the last commit.
	IsArchived bool `json:"archived,omitempty"`
	// Accepted are the last parameters that the members have applied.
	Accepted map[string]string `json:"accepted,omitempty"`
	// Unrestarted are the members that the running restart has yet to reach, in order.
	Unrestarted []string `json:"unrestarted,omitempty"`
	Heir        heir     `json:"heir,omitzero"`
}

// Database is a resource of its kind.
type Database = kind.Object[Spec, Status]

type (
	step    = kind.Step[Spec, Status]
	desired = servicevms.Desired[contract.Config]
)

func role() servicevms.Role[contract.Config] {
	variants := map[string]servicevms.Variant{}
	for _, e := range engines() {
		variants[e.Name] = servicevms.Variant{Ports: e.Ports, MinMemoryMiB: e.MinMemoryMiB}
	}
	return servicevms.Role[contract.Config]{
		Service:      postgres.Service,
		Ports:        variants[postgres.Service].Ports,
		MinMemoryMiB: variants[postgres.Service].MinMemoryMiB,
		Variants:     variants,
		VirtualIPs:   []string{contract.PrimaryIP, contract.ReadIP},
		Simulate:     simulate,
	}
}

func group() servicevms.Group[Spec, Status, contract.Config] {
	return servicevms.Group[Spec, Status, contract.Config]{Role: role(), Of: groupOf, Initial: initial, HandOver: switchoverStep()}
}

func groupOf(d *Database) (servicevms.Spec, *servicevms.State) {
	return servicevms.Spec{
		Variant:           d.Spec.Engine,
		Subnet:            d.Spec.Subnet,
		Flavor:            d.Spec.Flavor,
		Members:           d.Spec.Members,
		StorageGiB:        d.Spec.StorageGiB,
		MaxStorageGiB:     cmp.Or(d.Spec.MaxStorageGiB, 4*d.Spec.StorageGiB),
		AllowedCIDRs:      d.Spec.AllowedCIDRs,
		MaintenanceWindow: d.Spec.MaintenanceWindow,
		Secret:            d.Status.MemberSecret,
	}, &d.Status.Private.Group
}

// Kind returns the kind database.
func Kind() kind.Kind {
	g := group()
	return kind.Define(kind.Definition[Spec, Status]{
		Name: KindDatabase, Service: lrnService, LRNType: func(s Spec) string { return s.Engine },
		Summary: "A database is a PostgreSQL, MySQL or MongoDB server that HCP runs, backs up and fails over",
		Example: Spec{Engine: postgres.Service, Subnet: "web", Flavor: "small", StorageGiB: 1},
		Admit:   admit, Prepare: prepare,
		Meters: map[hcp.Meter]func(Spec) int64{
			"databases":        func(Spec) int64 { return 1 },
			"database_members": func(s Spec) int64 { return int64(s.Members) },
		},

		Parts: g.Parts, CheckSpare: g.CheckSpare, ForcesParts: true,
		Create:       createSteps(),
		Update:       slices.Concat(g.Grow(), []step{shrinkStep()}, g.Roll(), []step{configureStep(), g.Publish()}),
		BeforeDelete: closingSteps(),
		Delete:       deleteSteps(),
		Verbs:        append(verbs(), g.Verbs()...),

		Observe: observe, ObserveEvery: servicevms.ObserveEvery,
		Phases: phases(), Phase: phaseOf,
		Completed: "database.created", Events: events(),
		Metrics: []kind.Metric{
			servicevms.OfVMs("cpu_percent"),
			servicevms.DiskUsedPercent(),
			servicevms.Gauge("connections"),
			servicevms.Percent("connections_percent", "connections", "usable_connections"),
			ofSomeEngines(servicevms.ReplicaGauge(contract.MetricLagBytes)),
			ofSomeEngines(servicevms.ReplicaGauge(contract.MetricLagSeconds)),
			ofSomeEngines(servicevms.Gauge("unarchived_wal_files")),
			ofSomeEngines(servicevms.Rate("deadlocks_per_second", "deadlocks_total")),
		},
		Reads: []kind.Read[Spec, Status]{
			kind.ReadOf("logs", "Show the last log lines of a database's members", g.ReadLogs),
			kind.ReadOf("metrics", "Show the current metrics of a database's members", g.ReadMetrics),
		},
	})
}
