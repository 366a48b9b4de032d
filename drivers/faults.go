package drivers

import (
	"errors"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ReasonStorageOffline is the reason of a call that needs a storage which is offline.
const ReasonStorageOffline = "storage_offline"

// LocalFault is the cause of an error that concerns one host or one storage of a cluster
// that otherwise works. Such an error does not count toward the cluster's circuit breaker.
type LocalFault struct {
	Host    string
	Storage string
	Err     error // The provider's own error, if there is one.
}

func (f *LocalFault) Error() string {
	text := "host " + f.Host + " is unreachable"
	if f.Storage != "" {
		text = "storage " + f.Storage + " is offline"
		if f.Host != "" {
			text += " on host " + f.Host
		}
	}
	if f.Err != nil {
		text += ": " + f.Err.Error()
	}
	return text
}

func (f *LocalFault) Unwrap() error { return f.Err }

// IsLocal reports whether err has a LocalFault among its causes.
func IsLocal(err error) bool {
	_, is := errors.AsType[*LocalFault](err)
	return is
}

// HostUnreachable is the error of a call that was not made because its host is down.
func HostUnreachable(host string, cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the VM's host is unreachable").
		WithCause(&LocalFault{Host: host, Err: cause})
}

// StorageOffline is the error of a call that had no effect because a storage it needs is
// offline. host is empty if the storage is offline for the whole cluster.
func StorageOffline(storage, host string, cause error) *hcp.Error {
	if f, is := errors.AsType[*LocalFault](cause); is && f.Storage == storage {
		cause = f.Err
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, ReasonStorageOffline, "a storage that the VM needs is offline").
		WithHint("HCP retries until the operator brings the storage back").
		WithCause(&LocalFault{Host: host, Storage: storage, Err: cause})
}
