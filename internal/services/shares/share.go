// Package shares is NFS file shares and their snapshots. A share's files are a volume at the file storage provider, and a
// pair of service VMs without data serves them. Start reading at shareKind.
package shares

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// The names of the kinds.
const (
	KindShare    = "share"
	KindSnapshot = "share-snapshot"
)

const (
	lrnService = "files"
	maxSizeGiB = 1 << 20
)

// Kinds returns the kinds of the service.
func Kinds() kind.Registry { return kind.Registry{shareKind(), snapshotKind()} }

// Service is what the steps, reads and guards need of a node.
type Service struct{ Providers *backend.Registry }

func storageOf(ctx context.Context, services []any) (filestore.Storage, error) {
	return filestore.Use(ctx, kind.Instance[Service](services).Providers)
}

// Spec is what users set.
type Spec struct {
	Subnet            string       `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable" doc:"The subnet of its gateways and its address"`
	SizeGiB           int64        `json:"size_gib" kind:"column" minimum:"1" maximum:"1048576" doc:"How much it can hold, in GiB. It can change while the share is mounted, but not to less than the share holds"`
	AccessRules       []AccessRule `json:"access_rules,omitempty" maxItems:"64" doc:"Who may mount it. The rule with the smallest range decides. Defaults to full access from the subnet"`
	Flavor            string       `json:"flavor,omitempty" maxLength:"256" doc:"The flavor of both gateways. Defaults to the smallest with 1024 MiB of memory. A change replaces them one at a time"`
	MaintenanceWindow string       `json:"maintenance_window,omitempty" kind:"default=sun:03:00" maxLength:"16" doc:"The start, in UTC, of the four hours a week in which an upgrade may begin. Defaults to sun:03:00"`
	Adopt             string       `json:"adopt,omitempty" maxLength:"64" doc:"Take over the files of the project's share with this ID, which HCP's database lacks after a restore. Only a create uses it"`
	FromBackup        string       `json:"from_backup,omitempty" maxLength:"256" doc:"The name or ID of a share's backup to fill it with. Only a create uses it"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected, also with force"`
}

func (s Spec) sizeBytes() int64 { return s.SizeGiB << 30 }

// Status is what HCP sets.
type Status struct {
	MountPath    string                  `json:"mount_path,omitempty" kind:"column" doc:"What NFS 4.1 clients mount, such as 10.0.1.5:/share"`
	IPAddress    string                  `json:"ip_address,omitempty" doc:"Its IP address in the subnet"`
	Members      []servicevms.PairMember `json:"member_status,omitempty" follows:"flavor" doc:"The role and health of each gateway"`
	MemberSecret string                  `json:"member_secret,omitempty" kind:"immutable,secret" doc:"The key with which HCP enrolls the gateways. It is never returned"`

	Private shareState `json:"private"`
}

type shareState struct {
	Group servicevms.State `json:"group"`
	// Adopted is the name of its volume, if that is not its ID.
	Adopted string `json:"adopted,omitempty"`
	// Restoring is the ID of the backup whose files the volume has yet to get.
	Restoring string `json:"restoring,omitempty"`
	// SizeGiB is the limit that the volume was last given.
	SizeGiB int64 `json:"size_gib,omitempty"`
}

// Share is a resource of its kind.
type Share = kind.Object[Spec, Status]

type (
	step    = kind.Step[Spec, Status]
	desired = servicevms.Desired[nfs.Config]
)

func pair() servicevms.Pair[Spec, Status, nfs.Config] {
	return servicevms.NewPair(servicevms.Group[Spec, Status, nfs.Config]{
		Role: servicevms.Role[nfs.Config]{Service: nfs.Service, Ports: []int{nfs.Port}, MinMemoryMiB: 1024, Simulate: simulate},
		Of:   groupOf,
		Initial: func(ctx context.Context, s *Share) (desired, error) {
			backing, err := grant(ctx, s)
			return desired{Config: nfs.Config{Backing: backing, Rules: rulesOf(s)}}, err
		},
	}, func(c *nfs.Config) *string { return &c.Active })
}

func groupOf(s *Share) (servicevms.Spec, *servicevms.State) {
	spec := servicevms.Spec{
		Subnet:            s.Spec.Subnet,
		Flavor:            s.Spec.Flavor,
		MaintenanceWindow: s.Spec.MaintenanceWindow,
		Secret:            s.Status.MemberSecret,
	}
	for _, r := range rulesOf(s) {
		spec.AllowedCIDRs = append(spec.AllowedCIDRs, r.CIDR.String())
	}
	return spec, &s.Status.Private.Group
}

func shareKind() kind.Kind {
	p, size := pair(), func(s Spec) int64 { return s.SizeGiB }
	createFiles := step{Name: "create_files", Do: createVolume, Undo: removeIfEmpty, UndoDeletes: true}
	return kind.Define(kind.Definition[Spec, Status]{
		Name: KindShare, Service: lrnService, ForcesParts: true,
		Summary: "A share is a file system that the VMs of a VPC mount together over NFS",
		Example: Spec{Subnet: "web", SizeGiB: 100},
		Admit:   admitShare, Prepare: prepareShare, AlsoNeeds: needsForRestore,
		Usage:   map[hcp.Resource]func(Spec) int64{"share_gib": size},
		Meters:  map[hcp.Meter]func(Spec) int64{"share_gib": size, "shares": func(Spec) int64 { return 1 }},
		HasData: hasVolume,

		Parts:  p.Parts,
		Create: slices.Concat([]step{createFiles}, p.Create(), []step{{Name: "confirm_export", Do: awaitServing}}),
		// Access is taken away even if the file storage is down, and a share grows even if its gateways are.
		Update:       append([]step{{Name: "send_rules", Do: sendRules}, {Name: "resize", Do: resizeIfChanged}}, p.Update()...),
		BeforeDelete: []step{{Name: "check_empty", Do: closeIfEmpty}},
		Delete:       append([]step{{Name: "delete_files", Do: removeVolume}}, p.Delete()...),
		Verbs:        append(p.Verbs(), reapply(), reopen()),

		Observe: observeShare, ObserveEvery: servicevms.ObserveEvery,
		Reads:   []kind.Read[Spec, Status]{kind.ReadOf("usage", "Show how much a share holds", readUsage)},
		Metrics: []kind.Metric{servicevms.OfVMs("cpu_percent"), servicevms.OfVMs("network_sent_bytes_per_second")},
	})
}

func admitShare(s *Share) error {
	if s.Spec.SizeGiB < 1 || s.Spec.SizeGiB > maxSizeGiB {
		return hcp.InvalidField("/size_gib", "out_of_range", "size_gib must be between 1 and 1048576")
	}
	if s.Stored == nil {
		s.Status.MemberSecret, s.Status.Private.Adopted = rand.Text(), s.Spec.Adopt
	}
	return cmp.Or(admitAdopt(KindShare, s.Spec.Adopt, s.Status.Private.Adopted), admitFromBackup(s), admitRules(s), pair().Admit(s))
}

func prepareShare(ctx context.Context, s *Share, env kind.Env) error {
	if _, _, err := backend.Find(ctx, env.Store, filestore.Service); err != nil {
		return err
	}
	if err := claimName(ctx, env, s.Project, volumeName(s)); err != nil {
		return err
	}
	if err := prepareRestore(ctx, s, env); err != nil {
		return err
	}
	return pair().Prepare(ctx, s, env)
}

// statusOf returns what can be read of a member's status.
func statusOf(m servicevms.Member) (s nfs.Status) {
	_ = json.Unmarshal(m.Status, &s)
	return s
}

// awaitServing exists because a gateway that is alone counts as healthy before it has opened the files.
func awaitServing(ctx context.Context, s *Share) error {
	view, err := pair().Look(ctx, s)
	if err != nil || statusOf(view.Leader()).IsServing {
		return err
	}
	return view.Wait(s.Job, "no gateway has opened the share's files")
}

func observeShare(ctx context.Context, s *Share, see kind.Sight) (kind.Finding, error) {
	view, found, err := pair().Observe(ctx, s, see)
	s.Status.Members = view.Described
	if view.Address != "" {
		s.Status.IPAddress, s.Status.MountPath = view.Address, view.Address+":/"+nfs.Export
	}
	loss, lossErr := lossOf(ctx, see.Store, s.ID, "the file storage does not have the share's files; ask the operator to recover them")
	found.Conditions = append(loss, found.Conditions...)
	return found, cmp.Or(err, lossErr)
}

// simulate stands for the guests in hcpd --dev, which nobody can mount.
func simulate(c nfs.Config, sim *servicevms.Simulation, _ time.Time) {
	sim.Status, _ = json.Marshal(nfs.Status{Rules: c.Rules, IsServing: true}) // Its fields always encode.
}
