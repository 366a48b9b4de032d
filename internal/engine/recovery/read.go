package recovery

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Attachment declares records without which a resource does not work. They are logged and adopted with it.
type Attachment struct {
	// Kind has a record under the ID of the resource, or none.
	Kind persistence.RecordKind
	// Children is the kind of further records, whose parent is that ID. It may be empty. Changes of them alone are not logged.
	Children persistence.RecordKind
	// SecretName names the secret of each record. It is nil if they have none.
	SecretName func(kind persistence.RecordKind, id string) string
}

// tenantKinds are the kinds of the records that are logged by themselves.
func tenantKinds() map[hcp.IDKind]persistence.RecordKind {
	return map[hcp.IDKind]persistence.RecordKind{hcp.KindOrg: persistence.RecordOrg, hcp.KindProject: persistence.RecordProject}
}

// row is what the store has under an ID.
type row struct {
	payload
	project          hcp.ProjectID
	changed, version int64
	// isBusy is set while it has a job, whose steps change it without an event.
	isBusy bool
	// isOperation is set for a resource that exists only while its job runs.
	isOperation bool
}

// readRows omits the IDs that have no row, or that of a deleted VM. It leaves the secrets to openSecrets.
func (l *Log) readRows(ctx context.Context, ids []string) (map[string]row, error) {
	rows := make(map[string]row, len(ids))
	var vms []hcp.VMID
	for _, id := range ids {
		var r row
		var err error
		if kind, isTenant := l.tenantKind(id); isTenant {
			r, err = l.readTenant(ctx, kind, id)
		} else if hcp.IsID(hcp.KindVM, id) {
			vms = append(vms, hcp.VMID(id))
			continue
		} else {
			r, err = l.readResource(ctx, id)
		}
		if err == nil {
			rows[id] = r
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
	}
	found, err := l.changes.VersionedVMs(ctx, vms)
	for i := range found {
		if vm := &found[i].VM; vm.Lifecycle != hcp.LifecycleDeleted {
			r := row{project: vm.Project, changed: vm.UpdatedAt.UnixMicro(), version: found[i].Version, isBusy: vm.Activity != ""}
			r.ID, r.VM = string(vm.ID), vm
			rows[r.ID] = r
		}
	}
	return rows, err
}

func (l *Log) tenantKind(id string) (persistence.RecordKind, bool) {
	for prefix, kind := range l.tenantKinds {
		if hcp.IsID(prefix, id) {
			return kind, true
		}
	}
	return "", false
}

func (l *Log) readTenant(ctx context.Context, kind persistence.RecordKind, id string) (r row, _ error) {
	record, err := l.Store.GetRecord(ctx, kind, id)
	r.version, record.Version = record.Version, 0
	r.ID, r.Record = id, &record
	return r, err
}

func (l *Log) readResource(ctx context.Context, id string) (r row, _ error) {
	st, err := persistence.ResourcesOf(l.Store).LoadResource(ctx, id)
	if err != nil {
		return r, err
	}
	one := &st.Resource
	r = row{project: one.Project, changed: one.UpdatedAt.UnixMicro(), version: st.Seq, isBusy: one.Activity != ""}
	r.ID, r.Resource, r.isOperation = id, one, one.Project == "" && !one.OpsScope
	for _, field := range one.Secrets {
		r.SecretNames = append(r.SecretNames, one.SecretName(field))
	}
	for _, a := range l.Attachments {
		if err := l.attach(ctx, &r, a); err != nil {
			return r, err
		}
	}
	return r, nil
}

func (l *Log) attach(ctx context.Context, r *row, a Attachment) error {
	record, err := l.Store.GetRecord(ctx, a.Kind, r.ID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	var children []persistence.Record
	if err == nil && a.Children != "" {
		children, err = l.Store.ListRecords(ctx, a.Children, r.ID)
	}
	if err != nil {
		return err
	}
	r.version += record.Version
	for _, one := range append(children, record) {
		r.Attached = append(r.Attached, one)
		if a.SecretName != nil {
			r.SecretNames = append(r.SecretNames, a.SecretName(one.Kind, one.ID))
		}
	}
	return nil
}

// encode returns the body of the row's entry. It leaves out a secret that is gone or that no key opens, which must not keep
// everything else from being logged.
func (l *Log) encode(ctx context.Context, r row) ([]byte, error) {
	r.Secrets = map[string][]byte{}
	open := func(name string, sealed hcp.Sealed) {
		if plain, err := l.Sealer.Open(sealed, name); err == nil {
			r.Secrets[name] = plain
		} else {
			l.Log.Warn("the recovery log lacks a secret that cannot be decrypted", "name", name)
		}
	}
	for _, name := range r.SecretNames {
		if sealed, err := l.Store.Secret(ctx, name); err == nil {
			open(name, sealed)
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
	}
	if r.VM != nil && len(r.VM.UserData) > 0 {
		open(r.userDataName(), r.VM.UserData)
		r.VM.UserData = nil
	}
	r.SecretNames = nil
	return json.Marshal(r.payload)
}

// readVersions returns the version of every row that belongs in the log, and notes those of the tenants.
func (l *Log) readVersions(ctx context.Context) (map[string]int64, error) {
	versions := map[string]int64{}
	if err := l.changes.ScanRowVersions(ctx, func(id string, version int64) { versions[id] = version }); err != nil {
		return nil, err
	}
	for _, a := range l.Attachments {
		err := l.changes.ScanRecordVersions(ctx, a.Kind, func(id string, version int64) {
			if _, has := versions[id]; has {
				versions[id] += version
			}
		})
		if err != nil {
			return nil, err
		}
	}
	tenants, err := l.readTenantVersions(ctx)
	for id, version := range tenants {
		versions[id] = version
	}
	l.tenants = tenants
	return versions, err
}

func (l *Log) readTenantVersions(ctx context.Context) (map[string]int64, error) {
	versions := map[string]int64{}
	for _, kind := range l.tenantKinds {
		if err := l.changes.ScanRecordVersions(ctx, kind, func(id string, version int64) { versions[id] = version }); err != nil {
			return nil, err
		}
	}
	return versions, nil
}
