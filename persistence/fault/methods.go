package fault

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Every other method that takes a context, under the rules of its own name. A
// test compares this list with the contract.

func (f *Store) Generation(ctx context.Context) (string, error) {
	return around(ctx, f, "Generation", func() (string, error) { return f.Store.Generation(ctx) })
}

func (f *Store) Schema(ctx context.Context) (int64, error) {
	return around(ctx, f, "Schema", func() (int64, error) { return f.Store.Schema(ctx) })
}

func (f *Store) LoadVM(ctx context.Context, id hcp.VMID) (persistence.VMState, error) {
	return around(ctx, f, "LoadVM", func() (persistence.VMState, error) { return f.Store.LoadVM(ctx, id) })
}

func (f *Store) GetVM(ctx context.Context, project hcp.ProjectID, idOrName string) (hcp.Known, error) {
	return around(ctx, f, "GetVM", func() (hcp.Known, error) { return f.Store.GetVM(ctx, project, idOrName) })
}

func (f *Store) ListVMs(ctx context.Context, filter persistence.VMFilter) ([]hcp.Known, error) {
	return around(ctx, f, "ListVMs", func() ([]hcp.Known, error) { return f.Store.ListVMs(ctx, filter) })
}

func (f *Store) VMByRef(ctx context.Context, cluster hcp.ClusterID, refID string) (hcp.Known, error) {
	return around(ctx, f, "VMByRef", func() (hcp.Known, error) { return f.Store.VMByRef(ctx, cluster, refID) })
}

func (f *Store) CountVMs(ctx context.Context, image hcp.ImageID) (int64, error) {
	return around(ctx, f, "CountVMs", func() (int64, error) { return f.Store.CountVMs(ctx, image) })
}

func (f *Store) ListVolumes(ctx context.Context, filter persistence.VolumeFilter) ([]persistence.OwnedVolume, error) {
	return around(ctx, f, "ListVolumes", func() ([]persistence.OwnedVolume, error) { return f.Store.ListVolumes(ctx, filter) })
}

func (f *Store) DueVMs(ctx context.Context, now time.Time, limit int) ([]hcp.VM, error) {
	return around(ctx, f, "DueVMs", func() ([]hcp.VM, error) { return f.Store.DueVMs(ctx, now, limit) })
}

func (f *Store) GetJob(ctx context.Context, project hcp.ProjectID, id hcp.JobID) (hcp.Job, error) {
	return around(ctx, f, "GetJob", func() (hcp.Job, error) { return f.Store.GetJob(ctx, project, id) })
}

func (f *Store) ListJobs(ctx context.Context, filter persistence.JobFilter) ([]hcp.Job, error) {
	return around(ctx, f, "ListJobs", func() ([]hcp.Job, error) { return f.Store.ListJobs(ctx, filter) })
}

func (f *Store) DueJobs(ctx context.Context, now time.Time, after persistence.DueJob, limit int) ([]persistence.DueJob, error) {
	return around(ctx, f, "DueJobs", func() ([]persistence.DueJob, error) { return f.Store.DueJobs(ctx, now, after, limit) })
}

func (f *Store) CountJobs(ctx context.Context) (map[hcp.JobKind]map[hcp.JobState]int, error) {
	return around(ctx, f, "CountJobs", func() (map[hcp.JobKind]map[hcp.JobState]int, error) { return f.Store.CountJobs(ctx) })
}

func (f *Store) OldestJobs(ctx context.Context) (map[hcp.JobKind]time.Time, error) {
	return around(ctx, f, "OldestJobs", func() (map[hcp.JobKind]time.Time, error) { return f.Store.OldestJobs(ctx) })
}

func (f *Store) UnpublishedSince(ctx context.Context) (time.Time, error) {
	return around(ctx, f, "UnpublishedSince", func() (time.Time, error) { return f.Store.UnpublishedSince(ctx) })
}

func (f *Store) Publish(ctx context.Context, limit int) (int, error) {
	return around(ctx, f, "Publish", func() (int, error) { return f.Store.Publish(ctx, limit) })
}

func (f *Store) EventsAfter(ctx context.Context, filter persistence.EventFilter, pos int64, limit int) (events []hcp.Event, searched int64, err error) {
	events, err = around(ctx, f, "EventsAfter", func() ([]hcp.Event, error) {
		var found []hcp.Event
		found, searched, err = f.Store.EventsAfter(ctx, filter, pos, limit)
		return found, err
	})
	return events, searched, err
}

func (f *Store) FirstPosition(ctx context.Context) (int64, error) {
	return around(ctx, f, "FirstPosition", func() (int64, error) { return f.Store.FirstPosition(ctx) })
}

func (f *Store) LastPosition(ctx context.Context) (int64, error) {
	return around(ctx, f, "LastPosition", func() (int64, error) { return f.Store.LastPosition(ctx) })
}

func (f *Store) VMHistory(ctx context.Context, vm hcp.VMID, before int64, limit int) ([]hcp.Event, error) {
	return around(ctx, f, "VMHistory", func() ([]hcp.Event, error) { return f.Store.VMHistory(ctx, vm, before, limit) })
}

func (f *Store) PurgeJobs(ctx context.Context, before time.Time) (int64, error) {
	return around(ctx, f, "PurgeJobs", func() (int64, error) { return f.Store.PurgeJobs(ctx, before) })
}

func (f *Store) PurgeEvents(ctx context.Context, before time.Time) (int64, error) {
	return around(ctx, f, "PurgeEvents", func() (int64, error) { return f.Store.PurgeEvents(ctx, before) })
}

func (f *Store) ListAudit(ctx context.Context, filter persistence.AuditFilter) ([]hcp.AuditRecord, error) {
	return around(ctx, f, "ListAudit", func() ([]hcp.AuditRecord, error) { return f.Store.ListAudit(ctx, filter) })
}

func (f *Store) StaleCalls(ctx context.Context, now time.Time, limit int) ([]hcp.OpenCall, error) {
	return around(ctx, f, "StaleCalls", func() ([]hcp.OpenCall, error) { return f.Store.StaleCalls(ctx, now, limit) })
}

func (f *Store) AuditTail(ctx context.Context, limit int) (persistence.AuditTail, error) {
	return around(ctx, f, "AuditTail", func() (persistence.AuditTail, error) { return f.Store.AuditTail(ctx, limit) })
}

func (f *Store) SignNotes(ctx context.Context, key []byte) error {
	return aroundErr(ctx, f, "SignNotes", func() error { return f.Store.SignNotes(ctx, key) })
}

func (f *Store) SealAudit(ctx context.Context, s hcp.AuditSeal, batches []string) error {
	return aroundErr(ctx, f, "SealAudit", func() error { return f.Store.SealAudit(ctx, s, batches) })
}

func (f *Store) AuditSeals(ctx context.Context, after int64, limit int) ([]hcp.SealedAudit, error) {
	return around(ctx, f, "AuditSeals", func() ([]hcp.SealedAudit, error) { return f.Store.AuditSeals(ctx, after, limit) })
}

func (f *Store) SealBefore(ctx context.Context, at time.Time) (hcp.AuditHead, error) {
	return around(ctx, f, "SealBefore", func() (hcp.AuditHead, error) { return f.Store.SealBefore(ctx, at) })
}

func (f *Store) CutAudit(ctx context.Context, cut hcp.AuditCut) (int64, error) {
	return around(ctx, f, "CutAudit", func() (int64, error) { return f.Store.CutAudit(ctx, cut) })
}

func (f *Store) AuditSpan(ctx context.Context) (persistence.AuditSpan, error) {
	return around(ctx, f, "AuditSpan", func() (persistence.AuditSpan, error) { return f.Store.AuditSpan(ctx) })
}

func (f *Store) Quota(ctx context.Context, subjects []hcp.QuotaSubject) ([]persistence.QuotaUse, error) {
	return around(ctx, f, "Quota", func() ([]persistence.QuotaUse, error) { return f.Store.Quota(ctx, subjects) })
}

func (f *Store) VerifyQuota(ctx context.Context, project hcp.ProjectID) ([]persistence.QuotaDrift, error) {
	return around(ctx, f, "VerifyQuota", func() ([]persistence.QuotaDrift, error) { return f.Store.VerifyQuota(ctx, project) })
}

func (f *Store) VerifyCapacity(ctx context.Context) ([]persistence.QuotaDrift, error) {
	return around(ctx, f, "VerifyCapacity", func() ([]persistence.QuotaDrift, error) { return f.Store.VerifyCapacity(ctx) })
}

func (f *Store) Sizes(ctx context.Context, keep persistence.Retention) (persistence.StoreSize, error) {
	return around(ctx, f, "Sizes", func() (persistence.StoreSize, error) { return f.Store.Sizes(ctx, keep) })
}

func (f *Store) ClusterCapacity(ctx context.Context) (map[hcp.ClusterID]persistence.Capacity, error) {
	return around(ctx, f, "ClusterCapacity", func() (map[hcp.ClusterID]persistence.Capacity, error) { return f.Store.ClusterCapacity(ctx) })
}

func (f *Store) GetRecord(ctx context.Context, kind persistence.RecordKind, idOrName string) (persistence.Record, error) {
	return around(ctx, f, "GetRecord", func() (persistence.Record, error) { return f.Store.GetRecord(ctx, kind, idOrName) })
}

func (f *Store) ListRecords(ctx context.Context, kind persistence.RecordKind, parent string) ([]persistence.Record, error) {
	return around(ctx, f, "ListRecords", func() ([]persistence.Record, error) { return f.Store.ListRecords(ctx, kind, parent) })
}

func (f *Store) PolicyHits(ctx context.Context, id hcp.PolicyID) ([]hcp.PolicyHits, error) {
	return around(ctx, f, "PolicyHits", func() ([]hcp.PolicyHits, error) { return f.Store.PolicyHits(ctx, id) })
}

func (f *Store) LoadCluster(ctx context.Context, idOrName string) (persistence.ClusterState, error) {
	return around(ctx, f, "LoadCluster", func() (persistence.ClusterState, error) { return f.Store.LoadCluster(ctx, idOrName) })
}

func (f *Store) ListClusters(ctx context.Context) ([]persistence.ClusterState, error) {
	return around(ctx, f, "ListClusters", func() ([]persistence.ClusterState, error) { return f.Store.ListClusters(ctx) })
}

func (f *Store) Reachability(ctx context.Context) (map[hcp.ClusterID]hcp.Reachability, error) {
	return around(ctx, f, "Reachability", func() (map[hcp.ClusterID]hcp.Reachability, error) { return f.Store.Reachability(ctx) })
}

func (f *Store) PutReachability(ctx context.Context, g persistence.Governor, r hcp.Reachability) error {
	return aroundErr(ctx, f, "PutReachability", func() error { return f.Store.PutReachability(ctx, g, r) })
}

func (f *Store) PutObserved(ctx context.Context, g persistence.Governor, rows []hcp.Observed) error {
	return aroundErr(ctx, f, "PutObserved", func() error { return f.Store.PutObserved(ctx, g, rows) })
}

func (f *Store) ListObserved(ctx context.Context, cluster hcp.ClusterID) ([]hcp.Observed, error) {
	return around(ctx, f, "ListObserved", func() ([]hcp.Observed, error) { return f.Store.ListObserved(ctx, cluster) })
}

func (f *Store) GroupMembers(ctx context.Context, group hcp.PlacementGroupID, cluster hcp.ClusterID) ([]hcp.GroupMember, error) {
	return around(ctx, f, "GroupMembers", func() ([]hcp.GroupMember, error) { return f.Store.GroupMembers(ctx, group, cluster) })
}

func (f *Store) AddressesOf(ctx context.Context, network hcp.NetworkID, ip string) ([]hcp.AddressUse, error) {
	return around(ctx, f, "AddressesOf", func() ([]hcp.AddressUse, error) { return f.Store.AddressesOf(ctx, network, ip) })
}

func (f *Store) Secret(ctx context.Context, name string) (hcp.Sealed, error) {
	return around(ctx, f, "Secret", func() (hcp.Sealed, error) { return f.Store.Secret(ctx, name) })
}

func (f *Store) FindKey(ctx context.Context, k hcp.IdempotencyKey) (persistence.IdempotencyRecord, error) {
	return around(ctx, f, "FindKey", func() (persistence.IdempotencyRecord, error) { return f.Store.FindKey(ctx, k) })
}

func (f *Store) PurgeKeys(ctx context.Context, now time.Time) (int64, error) {
	return around(ctx, f, "PurgeKeys", func() (int64, error) { return f.Store.PurgeKeys(ctx, now) })
}

func (f *Store) RingKey(ctx context.Context, purpose string, fresh hcp.Sealed) (hcp.Sealed, error) {
	return around(ctx, f, "RingKey", func() (hcp.Sealed, error) { return f.Store.RingKey(ctx, purpose, fresh) })
}

func (f *Store) FindRingKey(ctx context.Context, purpose string) (hcp.Sealed, error) {
	return around(ctx, f, "FindRingKey", func() (hcp.Sealed, error) { return f.Store.FindRingKey(ctx, purpose) })
}

func (f *Store) ReplaceRingKey(ctx context.Context, purpose string, old, next hcp.Sealed) error {
	return aroundErr(ctx, f, "ReplaceRingKey", func() error { return f.Store.ReplaceRingKey(ctx, purpose, old, next) })
}

func (f *Store) ListSealed(ctx context.Context, after persistence.SealedValue, limit int) ([]persistence.SealedValue, error) {
	return around(ctx, f, "ListSealed", func() ([]persistence.SealedValue, error) { return f.Store.ListSealed(ctx, after, limit) })
}

func (f *Store) ReplaceSealed(ctx context.Context, old persistence.SealedValue, next hcp.Sealed) error {
	return aroundErr(ctx, f, "ReplaceSealed", func() error { return f.Store.ReplaceSealed(ctx, old, next) })
}

func (f *Store) Join(ctx context.Context, j persistence.Joining) (int64, error) {
	return around(ctx, f, "Join", func() (int64, error) { return f.Store.Join(ctx, j) })
}

func (f *Store) Renew(ctx context.Context, node string, incarnation int64, hears bool, ttl time.Duration) error {
	return aroundErr(ctx, f, "Renew", func() error { return f.Store.Renew(ctx, node, incarnation, hears, ttl) })
}

func (f *Store) MarkGone(ctx context.Context, g persistence.Gone) (bool, error) {
	return around(ctx, f, "MarkGone", func() (bool, error) { return f.Store.MarkGone(ctx, g) })
}

func (f *Store) PurgeMembers(ctx context.Context, olderThan time.Duration) (int64, error) {
	return around(ctx, f, "PurgeMembers", func() (int64, error) { return f.Store.PurgeMembers(ctx, olderThan) })
}

func (f *Store) ListMembers(ctx context.Context) ([]persistence.Member, error) {
	return around(ctx, f, "ListMembers", func() ([]persistence.Member, error) { return f.Store.ListMembers(ctx) })
}
