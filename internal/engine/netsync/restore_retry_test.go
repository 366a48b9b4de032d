package netsync_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// cancelled submits a request, and cancels its job before the sync.
func (w *world) cancelled(submit func() hcp.Answer) hcp.Answer {
	w.t.Helper()
	w.holdJobs.Store(true)
	answer := submit()
	_, err := w.Command(hcp.VerbCancel, w.Job(answer.Job))
	w.check(err)
	w.Await("the job rolls back", func() bool { job := w.Job(answer.Job); return job.Phase == hcp.PhaseUndo || job.State.Final() })
	w.holdJobs.Store(false)
	w.await(answer.Job, hcp.JobCancelled)
	return answer
}

// failedCreate returns the ID of a resource whose create was cancelled, and a function that retries it.
func (w *world) failedCreate(kindName string, body fields) (id string, retry func()) {
	w.t.Helper()
	body["name"] = "n" + w.ids.New("x")[12:]
	create := w.cancelled(func() hcp.Answer { return w.submit(kindName, resource.Create, "", body) })
	return string(create.VM), func() {
		w.t.Helper()
		answer, err := w.Command(hcp.VerbRetry, w.Job(create.Job))
		w.check(err)
		w.await(answer.Job, hcp.JobSucceeded)
	}
}

// These creates were retried after the backup. Drift repair removed the empty bucket, and a second retry published the
// other one, suspended its versioning and brought back a deleted key.
func TestARestoredFailedCreateOpensAndRemovesNoBucket(t *testing.T) {
	w := newStorageWorld(t)
	full, retryFull := w.failedCreate("bucket", fields{"access": "public-read"})
	empty, _ := w.failedCreate("bucket", fields{"versioning": true})
	absent, retryAbsent := w.failedCreate("bucket", fields{"access": "public-read"})
	key, retryKey := w.failedCreate("storage-key", fields{})
	for _, id := range []string{full, empty} {
		w.tamper(id, objectstore.Bucket{ID: id, Name: objectstore.BucketName("b", id), Project: w.Project.ID, Versioning: true})
	}
	w.storage.Fill(w.bucket(full).Name, objectstore.Usage{Objects: 1})
	w.resume()
	if w.lead(); w.objects()[empty] == nil {
		t.Error("drift repair removed the empty bucket")
	}
	w.expectWithheld(objectstore.PublicRead, objectstore.NoVersioning, objectstore.KeyAccess)
	retryFull()
	retryAbsent()
	retryKey()
	if b := w.bucket(full); b.IsPublic || !b.Versioning || w.objects()[key] != nil || !w.bucket(absent).IsPublic {
		t.Errorf("after the retries the provider has %+v", w.objects())
	}
	if w.do("bucket", resource.Delete, empty, nil); w.objects()[empty] != nil {
		t.Error("the delete left the empty bucket")
	}
}

// These creates were retried after the backup, and their permissions were revoked. A second retry granted them again.
func TestARestoredFailedCreateOpensNoPort(t *testing.T) {
	w := newWorld(t)
	group, retryGroup := w.failedCreate("security-group", fields{"vpc": w.vpc})
	other := w.create("security-group", fields{"vpc": w.vpc})
	rule, retryRule := w.failedCreate("security-group-rule",
		fields{"security_group": other, "protocol": "tcp", "ports": "22", "cidr": "0.0.0.0/0"})
	ip, retryIP := w.failedCreate("floating-ip", fields{"vm": w.addVM().ID})
	w.tamper(group, network.SecurityGroup{ID: group, RestrictEgress: true})
	w.resume()
	w.lead()
	w.do("security-group", resource.Update, other, fields{"ingress_mbps": 10}) // A sync before the retry settles nothing.
	retryGroup()
	retryRule()
	retryIP()
	if !w.net.object(group).(network.SecurityGroup).RestrictEgress || len(w.rules(other)) > 0 || w.has(ip) {
		t.Errorf("after the retries the provider has %+v", w.net.world.Objects(""))
	}
	w.do("security-group-rule", resource.Delete, rule, nil)
	w.do("floating-ip", resource.Delete, ip, nil)
	w.expectWithheld(network.AllEgress)
}
