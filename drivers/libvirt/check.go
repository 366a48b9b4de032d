package libvirt

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Check validates the pool and the CPU model on the hosts that the last probe reached, so
// that a slow host is not asked twice. A pool that is offline on only some hosts is a warning of
// the probe.
func (d *Driver) Check(ctx context.Context) error {
	if d.surveys.Load() == nil {
		if _, err := d.Probe(ctx); err != nil {
			return err
		}
	}
	var fields, offline []hcp.FieldError
	surveys := *d.surveys.Load()
	for _, s := range surveys {
		if err := s.kind.checkCPU(s.host, d.opts.cpuModel); err != nil {
			fields = append(fields, hcp.FieldError{Pointer: "/options/cpu_model", Reason: "invalid_option", Detail: err.Error()})
		}
		if s.poolErr == nil {
			continue
		}
		field := hcp.FieldError{Pointer: "/options/pool", Reason: hcp.AsError(s.poolErr).Reason,
			Detail: fmt.Sprintf("storage pool %s cannot be used on host %s: %v", d.opts.pool, s.host, rootCause(s.poolErr))}
		if field.Reason == reasonPoolType {
			fields = append(fields, field)
		} else {
			offline = append(offline, field)
		}
	}
	if len(offline) == len(surveys) {
		fields = append(fields, offline...)
	}
	if len(fields) == 0 {
		return nil
	}
	details := make([]string, len(fields))
	for i, f := range fields {
		details[i] = f.Detail
	}
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_option", Message: "a cluster option is not valid: " + strings.Join(details, "; "), Fields: fields}
}

func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
