package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// The origins of the requests about imported backups; see resource.Request.Origin.
type (
	imported struct{ catalog.StoredBackup }
	adoption struct{}
	release  struct{}
	// catchUp is the origin of the update that gives a backup the protection that its target has.
	catchUp struct{}
)

// Import is an operator's request about the backups of one repository.
type Import struct {
	Target     backuptarget.Target
	Repository hcp.ProjectID
	Project    hcp.Project // that has or gets the backups
	Password   string      // Empty: the one that HCP has.
	After      string      // Only backups with a greater ID are handled.
	Actor      string
	DryRun     bool
}

// importBatch is how many backups one request handles.
const importBatch = 100

// Import adds the backups that the store lacks to the project, read-only.
func (s Service) Import(ctx context.Context, in Import) (result v1.BackupImport, err error) {
	in.Repository = cmp.Or(in.Repository, in.Project.ID)
	v, err := s.connect(ctx, in)
	if err != nil {
		return result, err
	}
	ahead := forecastOf(in.After)
	result, err = inBatch(ctx, slices.Collect(maps.Keys(v.snapshots)), in.After, func(id string) (v1.ImportedBackup, error) {
		return s.importOne(ctx, in, v, id, &ahead)
	})
	if in.DryRun && result.Next != "" {
		result.Next = ahead.cursor(result.Next)
	}
	for _, snapshot := range v.unloadable {
		if result.Next == "" {
			result.Backups = append(result.Backups, v1.ImportedBackup{ID: snapshot.ID, Result: v1.BackupRefused,
				Message: "restic cannot load this snapshot; if that lasts, repair the repository"})
		}
	}
	if err != nil || in.DryRun || result.Next != "" {
		return result, err
	}
	return result, s.scanRepository(ctx, in.Target.ID, in.Repository, false)
}

// connect reads the repository, and stores its password and its project.
func (s Service) connect(ctx context.Context, in Import) (*inventory, error) {
	state, version, err := catalog.ReadRepository(ctx, s.Store, in.Target.ID, in.Repository)
	if err != nil {
		return nil, err
	}
	stored, err := s.Vault.Password(ctx, in.Target.ID, in.Repository)
	if err == nil {
		err = cmp.Or(catalog.RequireFormat(ctx, s.Store, hcp.FormatBackupRecovery, "backups cannot be imported"), s.checkOwner(ctx, in, state))
	}
	if err != nil {
		return nil, err
	}
	password := cmp.Or(in.Password, stored)
	v, err := s.inspect(ctx, in, password)
	if err != nil || in.DryRun {
		return v, err
	}
	state.ImportedInto, state.NeedsKey = in.Project.ID, false
	commit := persistence.Commit{Records: []persistence.RecordChange{state.Change(version)}}
	if password != stored {
		secret := persistence.SecretChange{Name: backuptarget.PasswordSecret(in.Target.ID, in.Repository)}
		if secret.Sealed, err = s.Vault.Providers.Sealer.Seal([]byte(password), secret.Name); err != nil {
			return nil, err
		}
		commit.Secrets = append(commit.Secrets, secret)
	}
	err = s.Store.Commit(ctx, commit)
	if _, isLost := persistence.RefusalOf(err); isLost {
		return s.connect(ctx, in)
	}
	return v, err
}

// checkOwner keeps a repository in one project, because its backups share their data and their key.
func (s Service) checkOwner(ctx context.Context, in Import, state catalog.Repository) error {
	for _, owner := range []hcp.ProjectID{state.Name, state.ImportedInto} {
		if owner == "" || owner == in.Project.ID {
			continue
		}
		project, err := s.Store.GetRecord(ctx, persistence.RecordProject, string(owner))
		if hcp.IsCode(err, hcp.CodeNotFound) {
			continue
		}
		has, listErr := backupsIn(ctx, s.Store, owner, state.Target, state.Name)
		if err := cmp.Or(err, listErr); err != nil {
			return err
		}
		if owner == state.Name || len(has) > 0 {
			return hcp.Errorf(hcp.CodeConflict, "repository_taken", "the repository belongs to the project %s", project.Name).
				WithHint("import it into that project")
		}
	}
	return nil
}

func (s Service) inspect(ctx context.Context, in Import, password string) (*inventory, error) {
	r, err := s.Vault.WithPassword(ctx, in.Target.ID, in.Repository, password)
	if err != nil {
		return nil, err
	}
	if exists, err := r.Exists(ctx); err != nil {
		return nil, err
	} else if !exists {
		return nil, hcp.Errorf(hcp.CodeNotFound, "unknown_repository", "the target has no repository %s", in.Repository).
			WithHint("hcpctl backup-target repositories lists them; for the backups of another installation, pass its key with --key-file")
	}
	v, err := takeInventory(ctx, r)
	if backuptarget.HasReason(err, backuptarget.ReasonWrongKey) {
		return nil, hcp.Errorf(hcp.CodeConflict, backuptarget.ReasonWrongKey, "the key does not open the repository %s", in.Repository).
			WithHint("pass the output of hcpctl backup key from the project that made the backups with --key-file")
	}
	return v, err
}

func (s Service) importOne(ctx context.Context, in Import, v *inventory, id string, ahead *forecast) (v1.ImportedBackup, error) {
	item := v1.ImportedBackup{ID: id, Result: v1.BackupImported}
	if _, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id); !hcp.IsCode(err, hcp.CodeNotFound) {
		return v1.ImportedBackup{}, err
	}
	m, isDerived, err := v.manifest(ctx, id)
	if backuptarget.HasReason(err, "backup_incomplete") {
		item.Result, item.Message = v1.BackupSkipped, hcp.AsError(err).Message
		return item, nil
	} else if err != nil {
		return item, err
	}
	stored := m.Backup
	if stored.IsOfShare() {
		if err := requireShareBackups(ctx, s.Store); err != nil {
			return item, err
		}
	}
	stored.ID, stored.Target, stored.Project, stored.VerifiedFrom = id, in.Target.ID, in.Repository, time.Time{}
	recovered, lost, err := s.recoverKeys(ctx, in, v.repository.Ledger(), stored.Backup)
	if err != nil {
		return item, err
	}
	item.Message = describeImport(stored, isDerived, recovered, lost)
	body := map[string]any{"description": m.Description, "labels": withoutSchedule(m.Labels)}
	if until := v.entries[id].LockedUntil; until.After(s.Clock.Now()) {
		body["locked_until"] = timestamp(until)
	}
	item.Source, item.TakenAt = stored.Source, stored.TakenAt
	// A newer backup may have taken the name.
	for _, item.Name = range []string{fmt.Sprintf("%.128s", m.Name), fmt.Sprintf("%.100s-%s", m.Name, id[len(id)-8:])} {
		body["name"] = item.Name
		err = s.change(ctx, in, &item, resource.Request{Verb: resource.Create, ID: id, Origin: imported{stored}}, body)
		if !backuptarget.HasReason(err, "name_taken") {
			break
		}
	}
	if err != nil || !in.DryRun {
		return item, err
	}
	gib := int64(stored.SizeGiB())
	if err = ahead.check(ctx, s.Store, in, gib); err == nil {
		ahead.backups, ahead.gib = ahead.backups+1, ahead.gib+gib
	}
	return item, err
}

// describeImport tells the operator what a backup lacks, and which of its disks needed their passphrases.
func describeImport(b catalog.StoredBackup, isDerived bool, recovered, lost []string) string {
	var notes []string
	if isDerived && b.IsOfShare() {
		notes = append(notes, "it has no manifest, so its name is lost")
	} else if isDerived {
		notes = append(notes, "it has no manifest, so its name and its VM's settings are lost, and it may lack a disk if it failed")
	}
	if len(recovered) > 0 {
		notes = append(notes, "the project gets back the passphrases of the disks "+strings.Join(recovered, ", ")+
			", whose key or version was lost")
	}
	if len(lost) > 0 {
		notes = append(notes, "the project lacks the key, or its version, of the disks "+strings.Join(lost, ", ")+", which cannot be restored")
	}
	if b.TPMWarning() != "" {
		notes = append(notes, "it does not include the state of the VM's TPM")
	}
	return strings.Join(notes, "; ")
}

// withoutSchedule keeps an imported backup out of every retention.
func withoutSchedule(labels map[string]string) map[string]string {
	labels = maps.Clone(labels)
	delete(labels, ScheduleLabel)
	return labels
}

// Adopt makes the read-only backups of a repository ordinary ones.
func (s Service) Adopt(ctx context.Context, in Import) (v1.BackupImport, error) {
	return s.changeReadOnly(ctx, in, v1.BackupAdopted, resource.Request{Verb: resource.Update, Origin: adoption{}})
}

// Release removes the read-only backups of a repository from the store, and leaves them on the target.
func (s Service) Release(ctx context.Context, in Import) (v1.BackupImport, error) {
	return s.changeReadOnly(ctx, in, v1.BackupReleased, resource.Request{Verb: resource.Delete, Origin: release{}})
}

func (s Service) changeReadOnly(ctx context.Context, in Import, result string, r resource.Request) (v1.BackupImport, error) {
	all, err := kind.List[Spec, Status](ctx, s.Store, persistence.ResourceFilter{Project: in.Project.ID, Kind: KindBackup})
	records, readErr := readRepositories(ctx, s.Store)
	if err := cmp.Or(err, readErr); err != nil {
		return v1.BackupImport{}, err
	}
	chosen := map[string]Backup{}
	for _, b := range all {
		if p := b.Status.Private; b.Status.ReadOnly && p.Target == in.Target.ID && (in.Repository == "" || p.Project == in.Repository) {
			chosen[b.ID] = b
		}
	}
	return inBatch(ctx, slices.Collect(maps.Keys(chosen)), in.After, func(id string) (v1.ImportedBackup, error) {
		b := chosen[id]
		item := v1.ImportedBackup{ID: id, Name: b.Name, Source: b.Status.Source, TakenAt: b.Status.Private.TakenAt, Result: result}
		r.Target, r.IfGeneration = id, b.Generation // The delete of a backup that was adopted meanwhile would destroy it.
		err := s.change(ctx, in, &item, r, map[string]any{})
		isOnTarget := !slices.ContainsFunc(records.of(b).Gone, isOf(b.Status.Private.Backup)) && !records.of(b).IsMissing
		if err == nil && !in.DryRun && r.Verb == resource.Delete && b.State == hcp.ResourceActive && isOnTarget {
			p := b.Status.Private
			err = catalog.UpdateRepository(ctx, s.Store, in.Target.ID, p.Project, func(r *catalog.Repository) { r.AddUnknown(p.Keys()) })
		}
		return item, err
	})
}

func (s Service) change(ctx context.Context, in Import, item *v1.ImportedBackup, r resource.Request, body map[string]any) (err error) {
	r.Project, r.DryRun = in.Project.ID, in.DryRun
	if r.Body, err = json.Marshal(body); err != nil {
		return err
	}
	answer, err := s.submit(ctx, in.Actor, s.NewID(hcp.KindCommand), r)
	if !in.DryRun {
		item.JobID = answer.Job
	}
	return err
}

// inBatch handles the next IDs in their order, and lists the results. One backup's refusal does not stop the others.
func inBatch(ctx context.Context, ids []string, after string, handle func(string) (v1.ImportedBackup, error)) (v1.BackupImport, error) {
	result := v1.BackupImport{Backups: []v1.ImportedBackup{}}
	slices.Sort(ids)
	for _, id := range ids {
		if id <= after {
			continue
		}
		if len(result.Backups) == importBatch {
			result.Next = result.Backups[importBatch-1].ID
			break
		}
		item, err := handle(id)
		if mayPass(ctx, err) {
			return result, err
		} else if err != nil {
			item.ID, item.Result, item.Message = id, v1.BackupRefused, hcp.AsError(err).Message
		}
		if item.ID != "" {
			result.Backups = append(result.Backups, item)
		}
	}
	return result, nil
}
