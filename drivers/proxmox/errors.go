package proxmox

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/line"
)

// op says what a failure may have left behind.
type op int

const (
	opRead   op = iota
	opChange    // cut midway it may have been done
)

// What is said in more than one place.
var (
	busy = hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the resource is locked by another hypervisor operation")
	away = hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor is unreachable")

	noRoom      = hcp.Errorf(hcp.CodeNoCapacity, "no_room", "the hypervisor has insufficient memory or disk space")
	unsupported = hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the hypervisor does not support this operation")
	unknown     = hcp.Errorf(hcp.CodeOutcomeUnknown, "interrupted", "the hypervisor operation was interrupted")
	exists      = hcp.Errorf(hcp.CodeConflict, "exists", "a resource with this name already exists")
	changed     = hcp.Errorf(hcp.CodePreconditionFailed, "changed_meanwhile", "the VM was modified concurrently on the hypervisor")
	notStopped  = hcp.Errorf(hcp.CodeConflict, "not_stopped", "the VM is not stopped").WithHint("stop it first")
	runsAlready = hcp.Errorf(hcp.CodeConflict, "already_running", "the VM is already running")
	lacking     = hcp.Errorf(hcp.CodeConflict, "precondition", "a resource that the VM requires is missing on the hypervisor")
	noBridge    = hcp.Errorf(hcp.CodeNoCapacity, "no_network", "no host that can take the VM has all its networks")
	badKey      = hcp.Errorf(hcp.CodeInvalidRequest, "invalid_key", "an SSH key is not valid")
	silent      = hcp.Errorf(hcp.CodeUnavailable, "agent_silent", "the guest agent is not responding")
)

// knownTexts is what Proxmox says, in answers and as the end of a task alike, and
// what it means. The first that fits counts: the narrower ones stand above.
var knownTexts = []struct {
	text string
	err  *hcp.Error
}{
	{"can't lock file", busy},
	{"can't acquire lock", busy},
	{"got lock request timeout", busy},
	{"-locked command timed out", busy},
	{"Failed to obtain guest migration lock", busy},
	{`Failed to get "write" lock`, busy},
	{"flock: failed to get lock", busy},
	{"timeout waiting on systemd", busy},
	{"timeout: no zvol device link", busy},
	{"VM is locked (", busy},
	{"quit/powerdown failed", hcp.Errorf(hcp.CodeConflict, "still_running", "the guest did not shut down in time").WithHint("force the stop, or use a longer timeout")},
	{"QEMU guest agent", silent},
	{"qga command", silent},
	{"checksum mismatch (file change", changed},
	{"detected modified configuration", changed},
	{"already running", runsAlready},
	{"not running", notRunning},
	{"is running - destroy failed", notStopped},
	{"protection mode enabled", hcp.Errorf(hcp.CodeConflict, "protected", "the VM is protected on the hypervisor").WithHint("ask the operator to disable protection on the hypervisor")},
	{"still in use by linked clone", hcp.Errorf(hcp.CodeConflict, "has_clones", "the VM has linked clones")},
	{"if it's a template", hcp.Errorf(hcp.CodeConflict, "is_template", "a template cannot be started")},
	{"shrinking disks is not supported", shrink},
	{"hotplug problem", notStopped},
	{"cannot be removed while the VM is running", notStopped},
	{"cannot move TPM state while", notStopped},
	{"known to cause issues with aio=io_uring", notStopped},
	{"due to passed-through PCI device", unsupported},
	{"PCI device mapping ", errNoGPU},
	{"' already in use by VMID", errNoGPU},
	{"could not find a free device for 'hostpci", errNoGPU},
	{"cannot prepare PCI pass-through", errNoGPU},
	{"incomplete snapshot", snapshotBroken},
	{"is not most recent snapshot", hcp.Errorf(hcp.CodeConflict, "not_latest", "this storage can revert only to the most recent snapshot").WithHint("delete the newer snapshots first")},
	{"snapshot feature is not available", hcp.Errorf(hcp.CodeFeatureNotSupported, "no_snapshots", "one of the VM's disks is on storage that does not support snapshots")},
	{"SSH public key validation error", badKey},
	{"only root can set", unsupported},
	{"Only root may use this option", unsupported},
	{`LV name "`, errVolumeNameTooLong},
	{"not supported", unsupported},
	{"not allowed for linked clones", unsupported},
	{"already used", exists},
	{"already exists", exists},
	{"File exists", exists},
	{"Configuration file '", hcp.NotFound("VM on the hypervisor")},
	{"unable to find configuration file for VM", hcp.NotFound("VM on the hypervisor")},
	{"no such task", hcp.NotFound("task")},
	{"No space left", noRoom},
	{"no space left", noRoom},
	{"not enough free space", noRoom},
	{"nsufficient free ", noRoom},
	{"Insufficient suitable allocatable extents", noRoom},
	{"free space in thin pool", noRoom},
	{"size is greater than available space", noRoom},
	{"out of space", noRoom},
	{"quota exceeded", noRoom},
	{"annot allocate memory", noRoom},
	{"received interrupt", unknown},
	{"interrupted by signal", unknown},
	{"interrupted by unexpected signal", unknown},
	{"unexpected status", unknown},
	{"failed: got timeout", unknown},
	{"hostname lookup", away},
	{"proxy loop detected", away},
	{"no quorum", away},
	{"cluster filesystem not online", away},
	{"(pmxcfs) not mounted", away},
	{"ipcc_send_rec", away},
	{"got timeout", busy},
	{"is not available on node", lacking},
	{"does not exist", lacking},
}

// meaning is the entry of a text, or nil.
func meaning(text string) *hcp.Error {
	for _, known := range knownTexts {
		if strings.Contains(text, known.text) {
			return known.err
		}
	}
	return nil
}

// classify is the one place where a failure becomes an error of HCP. Messages are
// for tenants; what Proxmox said stays in Err.
func classify(err error, o op) *hcp.Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*hcp.Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*linkError](err); ok {
		if e.refused != nil {
			return hcp.AsError(e.refused)
		}
		return classifyLink(e, o).WithCause(err)
	}
	if f := offlineStorage(err); f != nil {
		return drivers.StorageOffline(f.Storage, f.Host, f.Err)
	}
	if e, ok := errors.AsType[*apiError](err); ok {
		return classifyAnswer(e, o).WithCause(err)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return classifyLink(&linkError{err: err}, o).WithCause(err)
	}
	return hcp.Errorf(hcp.CodeInternal, "unexpected", "the hypervisor returned an unexpected response").WithCause(err)
}

func classifyLink(e *linkError, o op) *hcp.Error {
	_, isCertificate := errors.AsType[*line.UntrustedError](e.err)
	switch {
	case isCertificate:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "auth_failed", "the hypervisor's TLS certificate is not trusted")
	case e.sent && o == opChange:
		return hcp.Errorf(hcp.CodeOutcomeUnknown, "connection_lost", "the connection to the hypervisor was lost before it responded")
	case o == opRead && errors.Is(e.err, context.DeadlineExceeded):
		return hcp.Errorf(hcp.CodeProviderTimeout, "no_answer", "the request to the hypervisor timed out")
	case errors.Is(e.err, context.Canceled):
		return hcp.Errorf(hcp.CodeProviderUnavailable, "cancelled", "the provider call was cancelled before the hypervisor responded")
	}
	return away
}

// Answers of a node that could not pass a request on to another.
const (
	statusNoWay    = 595 // it did not leave
	statusCut      = 596 // TLS or headers failed on the way
	statusBodyCut  = 597 // the response was cut
	statusAborted  = 598
	statusTooOften = 599
)

func classifyAnswer(e *apiError, o op) *hcp.Error {
	switch e.status {
	case http.StatusUnauthorized:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "auth_failed", "the hypervisor rejected HCP's credentials")
	case http.StatusForbidden:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "forbidden", "the hypervisor denied HCP permission for this operation")
	case statusNoWay, http.StatusServiceUnavailable:
		return away
	case statusCut, statusBodyCut, statusAborted, statusTooOften, http.StatusBadGateway, http.StatusGatewayTimeout:
		if o == opChange {
			return hcp.Errorf(hcp.CodeOutcomeUnknown, "connection_lost", "the hypervisor failed to forward the request between its hosts")
		}
		return away
	case http.StatusNotImplemented:
		return unsupported
	}
	if m := meaning(e.text()); m != nil {
		return m
	}
	// Of all that HCP sends only the keys are a tenant's own words. Any other parameter that
	// is refused is a fault of HCP, whatever the tenant asked for.
	if e.fields["sshkeys"] != "" {
		return badKey
	}
	return hcp.Errorf(hcp.CodeInternal, "hypervisor_error", "the hypervisor reported an internal error")
}

// text is all that the answer says.
func (e *apiError) text() string {
	s := e.message
	for key, why := range e.fields {
		s += "\n" + key + ": " + why
	}
	return s
}

// isMissing reports whether a node says that it has no such machine. Another node
// may: it proves nothing about the cluster. The text must name the machine itself,
// as a storage or a snapshot may be missing, too.
func isMissing(err error, vmid string) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && namesMissing(e.message, vmid)
}

func namesMissing(text, vmid string) bool {
	return strings.Contains(text, "/"+vmid+".conf' does not exist") ||
		strings.Contains(text, "unable to find configuration file for VM "+vmid+" ")
}

// foreign is the refusal to touch what does not carry our marker.
func foreign() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, "foreign_object", "the provider ID now belongs to a different VM")
}

// fail is classify for a return: a nil *hcp.Error must not become a non-nil error.
func fail(err error, o op) error {
	if e := classify(err, o); e != nil {
		return e
	}
	return nil
}

// surelyNot: a read that failed before a changing call had no effect, so that call
// surely did nothing.
func surelyNot(err error) error {
	if err == nil {
		return nil
	}
	e := classify(err, opRead)
	if e.Code == hcp.CodeProviderTimeout || e.Code == hcp.CodeOutcomeUnknown {
		return away.WithCause(err)
	}
	return e
}
