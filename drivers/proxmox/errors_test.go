package proxmox

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/line"
)

// Statuses and texts as Proxmox VE 9.2 gave them, or as people reported them.
func TestClassifyRecordedErrors(t *testing.T) {
	api := func(status int, text string) error { return &apiError{what: "GET /x", status: status, message: text} }
	link := func(sent bool, err error) error { return &linkError{what: "POST /x", sent: sent, err: err} }
	for _, c := range []struct {
		err    error
		op     op
		code   hcp.Code
		reason string
	}{
		{api(500, "Configuration file 'nodes/pve1/qemu-server/999.conf' does not exist"), opRead, hcp.CodeNotFound, "not_found"},
		{api(500, "unable to find configuration file for VM 999 on node 'pve1'"), opChange, hcp.CodeNotFound, "not_found"},
		{api(500, "unable to create VM 400 - VM 400 already exists on node 'pve1'"), opChange, hcp.CodeConflict, "exists"},
		{api(500, "unable to create VM 101: config file already exists"), opChange, hcp.CodeConflict, "exists"},
		{api(500, "close (rename) atomic file '/etc/pve/nodes/pve1/qemu-server/101.conf' failed: File exists"), opChange, hcp.CodeConflict, "exists"},
		{api(500, "can't lock file '/var/lock/qemu-server/lock-411.conf' - got timeout"), opChange, hcp.CodeProviderUnavailable, "busy"},
		{api(500, "clone failed: can't lock file '/var/lock/pve-manager/pve-storage-local' - got timeout"), opChange, hcp.CodeProviderUnavailable, "busy"},
		{api(500, "VM is locked (snapshot)"), opChange, hcp.CodeProviderUnavailable, "busy"},
		{api(500, "checksum mismatch (file change by other user?)"), opChange, hcp.CodePreconditionFailed, "changed_meanwhile"},
		{api(500, "VM 100 already running"), opChange, hcp.CodeConflict, "already_running"},
		{api(500, "VM 100 is running - destroy failed"), opChange, hcp.CodeConflict, "not_stopped"},
		{api(500, "base volume 'local:100/base-100-disk-0.qcow2' is still in use by linked cloned"), opChange, hcp.CodeConflict, "has_clones"},
		{api(500, "shrinking disks is not supported"), opChange, hcp.CodeConflict, "shrink"},
		{api(500, "Linked clone feature is not supported for 'local:100/vm-100-disk-0.raw'"), opChange, hcp.CodeFeatureNotSupported, "unsupported"},
		{api(500, "parameter 'storage' not allowed for linked clones"), opChange, hcp.CodeFeatureNotSupported, "unsupported"},
		{api(500, "only root can set 'args' config"), opChange, hcp.CodeFeatureNotSupported, "unsupported"},
		{api(500, "you can't start a vm if it's a template"), opChange, hcp.CodeConflict, "is_template"},
		{api(500, "VM quit/powerdown failed - got timeout"), opChange, hcp.CodeConflict, "still_running"},
		{api(500, "No QEMU guest agent configured"), opRead, hcp.CodeUnavailable, "agent_silent"},
		{api(500, "QEMU guest agent is not running"), opRead, hcp.CodeUnavailable, "agent_silent"},
		{api(500, "VM 100 qga command 'guest-ping' failed - got timeout"), opRead, hcp.CodeUnavailable, "agent_silent"},
		{api(500, "unable to create image: No space left on device"), opChange, hcp.CodeNoCapacity, "no_room"},
		{api(500, "storage 'nfs1' does not exist"), opChange, hcp.CodeConflict, "precondition"},
		{api(500, "hostname lookup 'pve9' failed - failed to get address info"), opChange, hcp.CodeProviderUnavailable, "unreachable"},
		{api(500, "received interrupt"), opChange, hcp.CodeOutcomeUnknown, "interrupted"},
		{api(500, "something new"), opChange, hcp.CodeInternal, "hypervisor_error"},
		{api(400, "Parameter verification failed."), opChange, hcp.CodeInternal, "hypervisor_error"},
		{&apiError{status: 400, message: "Parameter verification failed.", fields: map[string]string{"vmid": "type check ('integer') failed - got 'x'"}}, opChange, hcp.CodeInternal, "hypervisor_error"},
		{&apiError{status: 400, message: "Parameter verification failed.", fields: map[string]string{"sshkeys": "invalid format - invalid urlencoded string: x"}}, opChange, hcp.CodeInvalidRequest, "invalid_key"},
		{&apiError{status: 400, message: "Parameter verification failed.", fields: map[string]string{"upid": "no such task"}}, opRead, hcp.CodeNotFound, "not_found"},
		{&apiError{status: 400, message: "Parameter verification failed.", fields: map[string]string{"skiplock": "Only root may use this option."}}, opChange, hcp.CodeFeatureNotSupported, "unsupported"},
		{api(401, "Authentication failed!"), opRead, hcp.CodeProviderUnavailable, "auth_failed"},
		{api(403, "Permission check failed (/vms/200, VM.Audit)"), opRead, hcp.CodeProviderUnavailable, "forbidden"},
		{api(501, "Method 'GET /x' not implemented"), opRead, hcp.CodeFeatureNotSupported, "unsupported"},

		// 595 never left for the other node; 596 and 599 may have been done there
		{api(595, "No route to host"), opChange, hcp.CodeProviderUnavailable, "unreachable"},
		{api(596, "Connection timed out"), opChange, hcp.CodeOutcomeUnknown, "connection_lost"},
		{api(599, "Too many redirections"), opChange, hcp.CodeOutcomeUnknown, "connection_lost"},
		{api(596, "Connection timed out"), opRead, hcp.CodeProviderUnavailable, "unreachable"},

		{link(true, syscall.ECONNRESET), opChange, hcp.CodeOutcomeUnknown, "connection_lost"},
		{link(true, context.DeadlineExceeded), opChange, hcp.CodeOutcomeUnknown, "connection_lost"},
		{link(false, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}), opChange, hcp.CodeProviderUnavailable, "unreachable"},
		{link(true, context.DeadlineExceeded), opRead, hcp.CodeProviderTimeout, "no_answer"},
		{link(false, &line.UntrustedError{Fingerprint: "ab", Err: errors.New("x")}), opRead, hcp.CodeProviderUnavailable, "auth_failed"},
		{errors.New("what is this"), opRead, hcp.CodeInternal, "unexpected"},
	} {
		e := classify(c.err, c.op)
		if e.Code != c.code || e.Reason != c.reason {
			t.Errorf("%v (op %d): %s %s, want %s %s", c.err, c.op, e.Code, e.Reason, c.code, c.reason)
		}
		if !errors.Is(e, c.err) {
			t.Errorf("%v: the cause is lost", c.err)
		}
		for _, leak := range []string{"pve", "/var", "storage '", "999", "conf"} {
			if strings.Contains(e.Message, leak) {
				t.Errorf("the message %q tells a tenant %q", e.Message, leak)
			}
		}
	}
	if err := fail(nil, opChange); err != nil {
		t.Errorf("fail(nil) is %v", err)
	}
}

// P4: lock, quorum, storage and capacity messages from the source of pve-cluster, pve-common and
// pve-storage, and of the tools they run, ended a job as an internal error.
func TestClassifyVendorMessages(t *testing.T) {
	for _, c := range []struct{ text, reason, storage string }{
		{"clone failed: cfs-lock 'storage-nfs1' error: got lock request timeout", "busy", ""},
		{"clone failed: 'storage-nfs1'-locked command timed out - aborting", "busy", ""},
		{"can't acquire lock '/var/lock/qemu-server/lock-100.conf' - Interrupted system call", "busy", ""},
		{"timeout waiting on systemd", "busy", ""},
		{"timeout: no zvol device link for 'vm-100-disk-0' found after 300 sec.", "busy", ""},
		{"cfs-lock 'storage-nfs1' error: no quorum!", "unreachable", ""},
		{"cfs-lock 'storage-nfs1' error: pve cluster filesystem not online.", "unreachable", ""},
		{"ipcc_send_rec[1] failed: Connection refused", "unreachable", ""},
		{"clone failed: interrupted by signal", "interrupted", ""},
		{"storage 'zfs1' is not available on node 'pve2'", "precondition", ""},
		{"lvcreate 'pve/vm-100-disk-0' error: Cannot create new thin volume, free space in thin pool pve/data reached threshold.", "no_room", ""},
		{"error resizing volume '/dev/vg/vm-100-disk-0': Insufficient free space: 256 extents needed, but only 3 available", "no_room", ""},
		{"zfs error: cannot set property for 'tank/vm-100-disk-0': size is greater than available space", "no_room", ""},
		{"storage 'nfs1' is not online", "storage_offline", "nfs1"},
		{"storage 'nfs1' is disabled", "storage_offline", "nfs1"},
		{"unable to activate storage 'usb' - directory '/mnt/usb' does not exist or is unreachable", "storage_offline", "usb"},
		{"unable to activate storage 'usb' - directory is expected to be a mount point but is not mounted: '/mnt/usb'", "storage_offline", "usb"},
		{"could not activate storage 'tank', zfs error: cannot import 'tank': no such pool available", "storage_offline", "tank"},
		{"no such volume group 'san'", "storage_offline", "san"},
		{"mount error: mount.nfs: Connection timed out", "storage_offline", "of the VM"},
		{"umount error: target is busy", "hypervisor_error", ""},
	} {
		e := classify(localize(&apiError{status: 500, message: c.text}, "pve2", ""), opChange)
		var storage string
		if f := offlineStorage(e); f != nil {
			storage = f.Storage
		}
		if e.Reason != c.reason || storage != c.storage || isNodeAway(e) {
			t.Errorf("%q gives %v with storage %q, want %s with %q", c.text, e, storage, c.reason, c.storage)
		}
	}
}

// Only the machine's own file missing is the machine missing.
func TestAnotherThingMissingIsNotTheMachineMissing(t *testing.T) {
	for text, want := range map[string]bool{
		"Configuration file 'nodes/pve1/qemu-server/100.conf' does not exist":  true,
		"unable to find configuration file for VM 100 on node 'pve1'":          true,
		"Configuration file 'nodes/pve1/qemu-server/1100.conf' does not exist": false,
		"unable to find configuration file for VM 1001 on node 'pve1'":         false,
		"storage 'x100' does not exist":                                        false,
		"snapshot '100' does not exist":                                        false,
	} {
		if got := isMissing(&apiError{status: 500, message: text}, "100"); got != want {
			t.Errorf("%q says that machine 100 is missing: %v", text, got)
		}
	}
}

func TestTaskIDsAreReadByTheirForm(t *testing.T) {
	for upid, want := range map[string]taskID{
		"UPID:pve1:000000FF:000321A1:6B0E0994:qmcreate:100:root@pam!hcp:":         {node: "pve1", kind: "qmcreate", id: "100"},
		"UPID:pve-1a:000000FF:1000321A1:6B0E0994:imgcopy::root@pam:":              {node: "pve-1a", kind: "imgcopy"},
		"UPID:pve1:000000FF:000321A1:6B0E0994:download:debian-13.qcow2:root@pam:": {node: "pve1", kind: "download", id: "debian-13.qcow2"},
	} {
		want.upid = upid
		if got, ok := parseTask(upid); !ok || got != want {
			t.Errorf("%s reads as %+v", upid, got)
		}
	}
	for _, no := range []string{"", "999", "UPID:pve1:000000FF:000321A1:6B0E0994:qmcreate:100", "UPID:a/b:000000FF:000321A1:6B0E0994:x::u:"} {
		if _, ok := parseTask(no); ok {
			t.Errorf("%q reads as a task", no)
		}
	}
}

// An answer that quotes what was sent must not carry a secret into the log.
func TestAnErrorNeverRepeatsASecret(t *testing.T) {
	e := &apiError{what: "PUT /x", status: 400, message: "got 'hunter2'", fields: map[string]string{"cipassword": "value 'hunter2' of token-secret"}}
	e.redact([]string{"token-secret", ""}, url.Values{"cipassword": {"hunter2"}})
	if s := e.Error(); strings.Contains(s, "hunter2") || strings.Contains(s, "token-secret") || !strings.Contains(s, "[redacted]") {
		t.Errorf("the error reads %q", s)
	}
}

// LVM-thin uses the same words for a missing thin pool and a missing disk.
func TestOnlyAMissingThinPoolIsAnOutage(t *testing.T) {
	for text, want := range map[string]bool{
		"unable to create VM 100 - no such logical volume pve/data":       true,
		"no such logical volume pve/vm-100-disk-0":                        false,
		"clone failed: no such logical volume pve/base-9000-disk-0":       false,
		"can't activate storage 'iso' on node 'pve2': command ssh failed": true,
	} {
		if got := saysStorageIsOffline(text); got != want {
			t.Errorf("%q is an outage: %t, want %t", text, got, want)
		}
	}
}
