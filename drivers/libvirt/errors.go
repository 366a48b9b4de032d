package libvirt

import (
	"context"
	"errors"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/sshauth"
)

// op says what was attempted: the same libvirt code means different things.
type op int

const (
	opRead   op = iota // has no effect
	opDefine           // brings a domain into being
	opStart
	opStop
	opDelete // of a domain or a volume
	opVolume // makes or fills a volume
	opSetup  // pool or network
	opChange // of a machine that is there
	opAgent  // asks the guest
)

func (o op) mutates() bool { return o != opRead && o != opAgent }

// libvirt's error numbers, as far as they are told apart here.
const (
	codeInternal         = 1
	codeNoConnect        = 5
	codeInvalidArg       = 8
	codeOperationFailed  = 9
	codeXMLError         = 27
	codeOperationDenied  = 29
	codeXMLDetail        = 35
	codeSystemError      = 38
	codeNoDomain         = 42
	codeNoNetwork        = 43
	codeAuthFailed       = 45
	codeNoPool           = 49
	codeNoVolume         = 50
	codeOperationInvalid = 55
	codeNoInterface      = 57
	codeUnsupported      = 67
	codeOperationTimeout = 68
	codeNoSnapshot       = 72
	codeArgUnsupported   = 74
	codeAuthCancelled    = 79
	codeNoMetadata       = 80
	codeBlockCopyActive  = 83
	codeOpUnsupported    = 84
	codeAgentSilent      = 86
	codeResourceBusy     = 87
	codeAccessDenied     = 88
	codeVolumeExists     = 90
	codeXMLSchema        = 92
	codeAuthUnavailable  = 94
	codeNoCheckpoint     = 103
)

// libvirtCode is the number that the host answered with, or 0.
func libvirtCode(err error) int {
	if e, ok := errors.AsType[golibvirt.Error](err); ok {
		return int(e.Code)
	}
	return 0
}

func isCode(err error, codes ...int) bool {
	have := libvirtCode(err)
	for _, c := range codes {
		if have == c && have != 0 {
			return true
		}
	}
	return false
}

// classify is the one place where a failure of libvirt becomes an error of HCP.
// Messages are for tenants; what libvirt said stays in Err.
func classify(err error, o op) *hcp.Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*hcp.Error](err); ok {
		return e
	}
	if link, ok := asLink(err); ok {
		if from, ok := errors.AsType[*hostError](err); ok && from.ep.hasLivePeer() {
			err = &drivers.LocalFault{Host: from.ep.name, Err: err}
		}
		return classifyLink(link, o).WithCause(err)
	}
	if errors.Is(err, golibvirt.ErrUnsupported) {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the hypervisor does not support this operation").WithCause(err)
	}
	if e, ok := errors.AsType[golibvirt.Error](err); ok {
		return classifyAnswer(e, o).WithCause(err)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return classifyLink(&errLink{sent: o.mutates(), err: err}, o).WithCause(err)
	}
	return hcp.Errorf(hcp.CodeInternal, "unexpected", "the hypervisor returned an unexpected response").WithCause(err)
}

func classifyLink(link *errLink, o op) *hcp.Error {
	text := link.Error()
	switch {
	case link.sent && o.mutates():
		return hcp.Errorf(hcp.CodeOutcomeUnknown, "connection_lost", "the connection to the hypervisor was lost before it responded")
	case !o.mutates() && errors.Is(link.err, context.DeadlineExceeded):
		return hcp.Errorf(hcp.CodeProviderTimeout, "no_answer", "the request to the hypervisor timed out")
	case errors.Is(link.err, sshauth.ErrHostKey), errors.Is(link.err, errCertificate), strings.Contains(text, "ssh: unable to authenticate"), isCode(link.err, codeAuthFailed, codeAuthCancelled, codeAuthUnavailable):
		return hcp.Errorf(hcp.CodeProviderUnavailable, "auth_failed", "authentication or host key verification with the hypervisor failed")
	case isCode(link.err, codeAccessDenied, codeOperationDenied), strings.Contains(text, "permission denied"):
		return hcp.Errorf(hcp.CodeProviderUnavailable, "forbidden", "the hypervisor denied access to HCP")
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor is unreachable")
}

// knownTexts tells apart what libvirt says with its catch-all codes.
var knownTexts = []struct {
	text string
	err  *hcp.Error
}{
	{"asynchronous jobs running", busy},
	{"is still being allocated", busy}, // The volume is the target of a clone.
	{"is still in use", busy},          // It is the source.
	{"cannot acquire state change lock", busy},
	{"Device or resource busy", busy},
	{"Failed to terminate process", busy},
	{"Failed to get shared", busy},
	{"Failed to get \"write\" lock", busy},
	{"Cannot allocate memory", noRoom},
	{"cannot allocate memory", noRoom},
	{"No space left", noRoom},
	{"Disk quota exceeded", noRoom},
	{"to OVS bridge", ovsFailed},
	{"Cannot get interface MTU on", networkMissing}, // The bridge is gone.
	{"image which has snapshots", hcp.Errorf(hcp.CodeConflict, "has_snapshots", "a disk in this legacy format cannot be grown while it has snapshots").WithHint("delete the snapshots first")},
}

var (
	busy   = hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the resource is locked by another hypervisor operation")
	noRoom = hcp.Errorf(hcp.CodeNoCapacity, "no_room", "the host has insufficient memory or disk space")
)

func classifyAnswer(e golibvirt.Error, o op) *hcp.Error {
	for _, known := range knownTexts {
		if strings.Contains(e.Message, known.text) {
			return known.err
		}
	}
	switch e.Code {
	case codeNoNetwork:
		if o == opStart || o == opDefine || o == opSetup {
			return networkMissing
		}
		return hcp.NotFound("network")
	case codeNoDomain, codeNoPool, codeNoVolume, codeNoSnapshot, codeNoMetadata, codeNoCheckpoint:
		return hcp.NotFound("object")
	case codeVolumeExists:
		return hcp.Errorf(hcp.CodeConflict, "exists", "the volume already exists")
	case codeOperationFailed:
		return hcp.Errorf(hcp.CodeConflict, "operation_failed", "the hypervisor operation failed in the current state")
	case codeOperationInvalid:
		return hcp.Errorf(hcp.CodeConflict, "invalid_state", "the VM's current state does not allow this operation")
	case codeSystemError:
		return hcp.Errorf(hcp.CodeConflict, "precondition", "a resource that the VM requires is missing on its host")
	case codeInvalidArg, codeXMLError, codeXMLDetail, codeXMLSchema:
		// All that is sent is of HCP's own making: whoever asked HCP did nothing wrong.
		return hcp.Errorf(hcp.CodeInternal, "refused", "the hypervisor rejected HCP's request as invalid")
	case codeUnsupported, codeOpUnsupported, codeArgUnsupported:
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the hypervisor does not support this operation")
	case codeAgentSilent:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "agent_silent", "the guest agent is not responding")
	case codeOperationTimeout, codeBlockCopyActive, codeResourceBusy:
		return busy
	case codeOperationDenied, codeAccessDenied:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "forbidden", "the hypervisor denied HCP permission for this operation")
	case codeAuthFailed, codeAuthCancelled, codeAuthUnavailable:
		return hcp.Errorf(hcp.CodeProviderUnavailable, "auth_failed", "the hypervisor rejected HCP's credentials")
	case codeNoConnect:
		return hcp.Errorf(hcp.CodeInvalidRequest, "no_driver", "the host has no QEMU driver")
	}
	return hcp.Errorf(hcp.CodeInternal, "hypervisor_error", "the hypervisor reported an internal error")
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
