package ovn

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

var errNorthd = errors.New("ovn-northd is not processing changes")

var errGateway = errors.New("ovn-controller on the VPC's gateway chassis is not applying changes")

func isRefusal(err error, kind string) bool {
	refusal, is := errors.AsType[*ovsdb.Error](err)
	return is && refusal.Kind == kind
}

// failure turns an error of the database, which may be nil, into one that tenants may see.
func failure(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return hcp.Errorf(hcp.CodeCancelled, "", "the request to the network provider was cancelled").WithCause(err)
	case errors.Is(err, errNorthd):
		return hcp.Errorf(hcp.CodeProviderUnavailable, "not_applying", "the network provider is not applying changes").WithCause(err)
	case errors.Is(err, errGateway):
		return hcp.Errorf(hcp.CodeProviderUnavailable, "not_applying",
			"the VPC's gateway has not applied the change, so a former target still gets traffic").
			WithHint("if this lasts, ask the operator to check the network provider").WithCause(err)
	case isRefusal(err, ovsdb.ConstraintViolation) || isRefusal(err, ovsdb.IntegrityViolation):
		return blocked(err)
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the network provider is unavailable").WithCause(err)
}

func blocked(cause error) error {
	return hcp.Errorf(hcp.CodeConflict, "foreign_object", "the change conflicts with an object at the network provider that HCP did not create").
		WithHint("ask the operator to remove the object that the server's log names, and then retry").WithCause(cause)
}

func misconfigured(message, hint string) error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "provider_misconfigured", "%s", message).WithHint(hint)
}

func missingOptions(feature, options string) error {
	return misconfigured(feature+" is not set up in this cloud", "ask the operator to set the network provider's options "+options)
}

func invalidObject(cause error) error {
	return hcp.Errorf(hcp.CodeInternal, "", "the network provider cannot translate the object").WithCause(cause)
}
