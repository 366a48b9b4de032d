package cephfs_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares/cephfs"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

func config(endpoint, key string, options map[string]string) backend.Config {
	return backend.Config{Endpoint: endpoint, Options: options, Credentials: map[string]hcp.Secret{"key": hcp.Secret(key)}, Installation: "a"}
}

func TestASettingIsNeverAnArgument(t *testing.T) {
	const key = "AQDUzDtrUea0BRAARTMlmJqAoldyde5r981uMA=="
	for want, c := range map[string]backend.Config{
		"":                    config("192.0.2.5,v2:mon.example.com:3300,[2001:db8::1]:3300", key+"\n", map[string]string{"user": "client.hcp"}),
		"invalid_endpoint":    config("192.0.2.5 --id=admin", key, nil),
		"invalid_option":      config("192.0.2.5", key, map[string]string{"file_system": "--help"}),
		"invalid_credentials": config("192.0.2.5", key+" --id=admin", nil),
		"unknown_option":      config("192.0.2.5", key, map[string]string{"pool": "data"}),
	} {
		if _, err := cephfs.Driver().Open(c); (err == nil) != (want == "") || err != nil && hcp.AsError(err).Reason != want {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// twice checks that a call can be repeated.
func twice(t *testing.T, call func() error) {
	t.Helper()
	must(t, call())
	must(t, call())
}

func TestOnCeph(t *testing.T) {
	lab, ctx := cephtest.Start(t), t.Context()
	key := lab.FileSystem(t)
	open := func(options map[string]string) filestore.Storage {
		b, err := cephfs.Driver().Open(config(lab.Monitor, key, options))
		must(t, err)
		return b.(filestore.Storage)
	}
	s, wrong := open(nil), open(map[string]string{"file_system": "other"})
	_, _, err := s.Check(ctx)
	must(t, err)
	if err := wrong.Remove(ctx, "one"); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("a missing file system passes for a missing volume: %v", err)
	}

	must(t, s.Create(ctx, "one", "prj_a", 1<<30))
	must(t, s.Create(ctx, "one", "prj_a", 2<<30))
	must(t, s.Create(ctx, "two", "prj_b", 1<<30))
	if u, err := s.Usage(ctx, "one"); err != nil || u != (filestore.Usage{LimitBytes: 1 << 30}) {
		t.Errorf("after a second create, the usage is %+v: %v", u, err)
	}
	if owner, err := s.Owner(ctx, "two"); owner != "prj_b" {
		t.Errorf("the owner is %q: %v", owner, err)
	}
	if isEmpty, err := s.IsEmpty(ctx, "one"); !isEmpty {
		t.Errorf("a new volume is not empty: %v", err)
	}

	if err := cephfs.KillDuringIsEmpty(ctx, s, "one"); err == nil {
		t.Error("a check that was killed has a result")
	}
	if sessions := lab.Exec(t, "ceph", "tell", "mds.a", "session", "ls"); strings.Contains(sessions, `"entity_id": "hcp"`) {
		t.Errorf("that check has left a session, for which writers would wait:\n%s", sessions)
	}

	first, err := s.Grant(ctx, "one")
	must(t, err)
	if again, err := s.Grant(ctx, "one"); again != first {
		t.Errorf("a second grant differs: %v", err)
	}
	caps := lab.Exec(t, "ceph", "auth", "get", "client."+first.User)
	for _, want := range []string{`"allow rw path=` + first.Path + `"`, `"allow rw pool=cephfs-data namespace=fsvolumens_one"`} {
		if !strings.Contains(caps, want) {
			t.Errorf("want %s in:\n%s", want, caps)
		}
	}
	twice(t, func() error { return s.Revoke(ctx, "one") })
	if next, err := s.Grant(ctx, "one"); err != nil || next.Key == first.Key {
		t.Errorf("a revoked key has come back: %v", err)
	}

	twice(t, func() error { _, err := s.Snapshot(ctx, "one", "monday"); return err })
	if names, err := s.Snapshots(ctx, "one"); !slices.Equal(names, []string{"monday"}) {
		t.Errorf("the snapshots are %v: %v", names, err)
	}
	if err := s.Remove(ctx, "one"); err == nil || hcp.AsError(err).Reason != "has_snapshots" {
		t.Errorf("the removal of a volume with a snapshot: %v", err)
	}
	twice(t, func() error { return s.RemoveSnapshot(ctx, "one", "monday") })
	lab.Exec(t, "rados", "--pool", first.Pool, "--namespace", first.Namespace, "create", "node0_recov")
	lab.Exec(t, "rados", "--pool", first.Pool, "--namespace", first.Namespace, "create", nfs.LeaseObject)
	twice(t, func() error { return s.Remove(ctx, "one") })
	if left := lab.Exec(t, "rados", "--pool", first.Pool, "--namespace", first.Namespace, "ls"); left != "" {
		t.Errorf("the namespace still has %s", left)
	}
	if names, err := s.Volumes(ctx); !slices.Equal(names, []string{"two"}) {
		t.Errorf("the volumes are %v: %v", names, err)
	}
	if err := s.Resize(ctx, "one", 1<<30); !filestore.IsLost(err) {
		t.Errorf("the resize of a removed volume: %v", err)
	}
	checkRemovedByHand(t, lab, s)
	checkFullPool(t, lab, s)
}

// checkRemovedByHand leaves Ceph with a subvolume that it lists, but of which it has only a snapshot.
func checkRemovedByHand(t *testing.T, lab *cephtest.Lab, s filestore.Storage) {
	ctx := t.Context()
	must(t, s.Create(ctx, "retained", "prj_a", 1<<30))
	_, grantErr := s.Grant(ctx, "retained")
	_, err := s.Snapshot(ctx, "retained", "monday")
	must(t, errors.Join(grantErr, err))
	lab.Exec(t, "ceph", "fs", "subvolume", "rm", "cephfs", "retained", "hcp-a", "--retain-snapshots")
	if _, err := s.Usage(ctx, "retained"); !filestore.IsLost(err) {
		t.Errorf("the usage of a volume without files: %v", err)
	}
	must(t, s.RemoveSnapshot(ctx, "retained", "monday"))
	must(t, s.Revoke(ctx, "retained"))
	expectNoKey(t, lab, "retained")
}

// checkFullPool deletes to make room.
func checkFullPool(t *testing.T, lab *cephtest.Lab, s filestore.Storage) {
	ctx := t.Context()
	b, grantErr := s.Grant(ctx, "two")
	_, err := s.Snapshot(ctx, "two", "monday")
	must(t, errors.Join(grantErr, err))
	lab.Exec(t, "rados", "--pool", b.Pool, "--namespace", b.Namespace, "create", nfs.LeaseObject)
	lab.SetQuota(t, b.Pool, 1)
	for tries := 0; !strings.Contains(lab.Exec(t, "ceph", "osd", "dump"), "full_quota"); tries++ {
		if tries == 200 {
			t.Fatal("Ceph has not marked the pool as full")
		}
	}
	must(t, s.RemoveSnapshot(ctx, "two", "monday"))
	must(t, s.Remove(ctx, "two"))
	expectNoKey(t, lab, "two")
}

func expectNoKey(t *testing.T, lab *cephtest.Lab, volume string) {
	t.Helper()
	if strings.Contains(lab.Exec(t, "ceph", "auth", "ls"), "client.hcp-"+volume) {
		t.Errorf("the key of %s is left", volume)
	}
}
