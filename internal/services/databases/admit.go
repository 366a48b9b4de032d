package databases

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

func admit(d *Database) error {
	if d.Stored == nil {
		d.Status.MemberSecret = rand.Text()
	} else if err := checkFixed(*d.Stored, d.Spec); err != nil {
		return err
	}
	engine := engineNamed(d.Spec.Engine)
	for _, name := range slices.Sorted(maps.Keys(d.Spec.Parameters)) {
		if err := engine.CheckParameter(name, d.Spec.Parameters[name]); err != nil {
			return hcp.InvalidField("/parameters", "invalid_parameter", err.Error())
		}
		value, allowed := d.Spec.Parameters[name], engine.Parameters[name]
		if isNew := d.Stored == nil || d.Stored.Parameters[name] != value; isNew && allowed.IsKnown != nil && !allowed.IsKnown(value) {
			return hcp.InvalidField("/parameters", "invalid_parameter",
				fmt.Sprintf("parameter %s cannot be %q; use %s", name, value, allowed.Description))
		}
	}
	if d.Spec.RestoreTime != "" && (d.Spec.RestoreFrom == "" || parseTime(d.Spec.RestoreTime).IsZero()) {
		return hcp.InvalidField("/restore_time", "invalid_time",
			"restore_time needs restore_from, and must be a time with its zone, such as 2026-05-01T09:30:00Z")
	}
	spec, _ := groupOf(d)
	return cmp.Or(spec.Admit(), admitPassword(&d.Spec.Password, d.Stored == nil), admitExtensions(engine, d.Spec.Extensions))
}

// checkFixed stands in for the tag immutable, with which Terraform would delete the database to change these fields.
func checkFixed(stored, next Spec) error {
	var field string
	switch {
	case next.Subnet != stored.Subnet:
		field = "subnet"
	case next.Members != stored.Members:
		field = "members"
	case next.RestoreFrom != "" && next.RestoreFrom != stored.RestoreFrom:
		field = "restore_from"
	case next.RestoreTime != "" && next.RestoreTime != stored.RestoreTime:
		field = "restore_time"
	default:
		return nil
	}
	return hcp.AsError(hcp.InvalidField("/"+field, "immutable", field+" cannot be changed")).WithHint("restore into a new database instead")
}

// Clients disagree on how to normalize a password that is not ASCII.
var validPassword = regexp.MustCompile(`^[ -~]{12,128}$`)

func admitPassword(password *string, isNew bool) error {
	if isNew {
		*password = cmp.Or(*password, rand.Text())
	}
	if *password != "" && !validPassword.MatchString(*password) {
		return hcp.InvalidField("/password", "invalid_password", "password must have 12 to 128 printable ASCII characters")
	}
	return nil
}

// verifier has a fixed salt for each resource, so that a repeated step changes no document.
func verifier(engine contract.Engine, id, password string) string {
	salt := sha256.Sum256([]byte(id))
	return engine.Verifier(password, salt[:engine.SaltBytes])
}

func admitExtensions(engine contract.Engine, names []string) error {
	allowed := engine.Extensions
	if len(allowed) == 0 && len(names) > 0 {
		return unsupported(engine, "extensions").WithHint("leave out extensions")
	}
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(allowed, name) }) {
		return hcp.InvalidField("/extensions", "not_allowed", "extensions must be among "+strings.Join(allowed, ", "))
	}
	return nil
}

func prepare(ctx context.Context, d *Database, env kind.Env) error {
	if err := group().Prepare(ctx, d, env); err != nil {
		return err
	}
	if d.Stored != nil {
		if d.Status.Archive != "" {
			servicevms.WarnOfRetention(d, d.Stored.BackupRetentionDays, d.Spec.BackupRetentionDays)
		}
		return nil
	}
	if _, _, err := backend.Find(ctx, env.Store, objectstore.Service); err != nil && !d.Spec.NoBackups {
		return hcp.AsError(err).WithHint("backups need object storage; ask the operator to add it, or set no_backups")
	}
	if d.Spec.RestoreFrom == "" {
		return warnOfArchives(ctx, d, env.Store)
	}
	return prepareRestore(ctx, d, env)
}

// warnOfArchives tells whoever creates a deleted database again, as a repeated apply does, that it starts empty.
func warnOfArchives(ctx context.Context, d *Database, store persistence.Store) error {
	rows, err := netsync.Reader{Store: store}.ResourcesOfKind(ctx, d.Project, KindArchive)
	if err != nil {
		return err
	}
	for _, row := range slices.Backward(rows) {
		if !servicevms.IsFirstArchiveOf(row.Name, d.Name) {
			continue
		}
		archive, err := kind.Decode[ArchiveSpec, ArchiveStatus](row)
		if err != nil {
			return err
		}
		if _, err := kind.Get[Spec, Status](ctx, store, d.Project, KindDatabase, archive.Spec.Database); hcp.IsCode(err, hcp.CodeNotFound) {
			d.Warn("a deleted database of this name has left the archive %s, but this one starts empty; set restore_from to get the data", row.Name)
			break
		}
	}
	return nil
}

func prepareRestore(ctx context.Context, d *Database, env kind.Env) error {
	source, err := findSource(ctx, env.Store, d.Project, d.Spec.RestoreFrom)
	if err != nil {
		return err
	}
	has := source.Status
	switch at := parseTime(d.Spec.RestoreTime); {
	case source.ObservedGeneration == 0:
		return hcp.InvalidField("/restore_from", "no_backup", "the archive has no backup yet")
	case engineNamed(has.Engine).Name != d.Spec.Engine:
		return hcp.InvalidField("/restore_from", "other_engine", "the archive can be restored only with the engine "+engineNamed(has.Engine).Name)
	case at.IsZero():
		if has.RestorableUntil != "" && env.Now.Sub(parseTime(has.RestorableUntil)) > 5*time.Minute {
			d.Warn("archive %s is only known to reach %s, so any later commits may be missing", source.Name, has.RestorableUntil)
		}
	case at.After(env.Now), at.Before(parseTime(has.RestorableFrom)):
		return hcp.InvalidField("/restore_time", "out_of_range", "the archive can restore from "+has.RestorableFrom+" to "+has.RestorableUntil)
	case at.After(parseTime(has.RestorableUntil)): // The archive may have more than HCP has heard of.
		d.Warn("the archive is only known to reach %s, and the restore fails unless it reaches restore_time",
			cmp.Or(has.RestorableUntil, "its last base backup"))
	}
	d.Status.Private.Source, d.Status.Private.SourceDatabase = source.ID, source.Spec.Database
	env.ConnectUntilCreated(source.ID)
	return nil
}

// findSource returns the archive that a text names, or that of the database which it names.
func findSource(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (Archive, error) {
	if lrn, err := hcp.ParseLRN(ref); err == nil && lrn.Project == project {
		ref = lrn.ID
	}
	archive, archiveErr := kind.Get[ArchiveSpec, ArchiveStatus](ctx, store, project, KindArchive, ref)
	switch d, err := kind.Get[Spec, Status](ctx, store, project, KindDatabase, ref); {
	case hcp.IsCode(err, hcp.CodeNotFound) && hcp.IsCode(archiveErr, hcp.CodeNotFound):
		return archive, catalog.InField(hcp.NotFound("database or database archive"), "/restore_from")
	case hcp.IsCode(err, hcp.CodeNotFound):
		return archive, archiveErr
	case err != nil:
		return archive, err
	case archiveErr == nil && archive.ID != d.Status.Archive:
		return archive, hcp.InvalidField("/restore_from", "ambiguous", "both a database and an archive have that name; use an ID")
	case d.Status.Archive == "":
		return archive, hcp.InvalidField("/restore_from", "no_backup", "the database has no archive")
	default:
		return kind.Get[ArchiveSpec, ArchiveStatus](ctx, store, project, KindArchive, d.Status.Archive)
	}
}

// parseTime returns zero for a text that is no time.
func parseTime(text string) time.Time {
	at, _ := time.Parse(time.RFC3339, text)
	return at
}

func formatTime(at time.Time) string {
	if at.Unix() <= 0 {
		return ""
	}
	return at.UTC().Format(time.RFC3339)
}
