package vsphere

import (
	"cmp"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/clock"
)

// renewalsPerTimeout is how often an NFC lease is renewed within its timeout, which is five minutes by default.
const renewalsPerTimeout = 10

// useLease runs transfer once an NFC lease is ready, and renews the lease meanwhile. It then completes the lease,
// or aborts it after an error.
func (d *Driver) useLease(ctx context.Context, lease types.ManagedObjectReference, transfer func(*types.HttpNfcLeaseInfo) error) error {
	info, err := d.awaitLease(ctx, lease)
	if err == nil {
		stop := d.keepRenewed(ctx, info)
		err = transfer(info)
		stop()
	}
	ctx, cancel := d.bounded(context.WithoutCancel(ctx))
	defer cancel()
	if err != nil {
		_, _ = methods.HttpNfcLeaseAbort(ctx, d.api.changes, &types.HttpNfcLeaseAbort{This: lease}) // Otherwise it expires.
		return err
	}
	_, err = methods.HttpNfcLeaseComplete(ctx, d.api.changes, &types.HttpNfcLeaseComplete{This: lease})
	return leaseError(err, opChange)
}

// leaseError keeps an expired lease from being reported as a missing VM.
func leaseError(err error, o op) error {
	if err = fail(err, o); hcp.IsCode(err, hcp.CodeNotFound) || hcp.IsCode(err, hcp.CodeOutcomeUnknown) && o == opRead {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "lease_expired", "the hypervisor ended the disk transfer").WithCause(err)
	}
	return err
}

func (d *Driver) awaitLease(ctx context.Context, ref types.ManagedObjectReference) (*types.HttpNfcLeaseInfo, error) {
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		var lease mo.HttpNfcLease
		switch err := d.read(ctx, []types.ManagedObjectReference{ref}, "HttpNfcLease", []string{"state", "error", "info"}, &lease); {
		case err != nil:
			return nil, leaseError(err, opRead)
		case lease.State == types.HttpNfcLeaseStateError && lease.Error != nil:
			return nil, fail(&taskError{fault: lease.Error.Fault, message: lease.Error.LocalizedMessage}, opChange)
		case lease.State == types.HttpNfcLeaseStateReady && lease.Info != nil:
			return lease.Info, nil
		case !waited(ctx, pause):
			return nil, fail(ctx.Err(), opChange)
		}
	}
}

func (d *Driver) keepRenewed(ctx context.Context, lease *types.HttpNfcLeaseInfo) (stop func()) {
	tick, stopTicker := clock.Real().NewTicker(time.Duration(cmp.Or(lease.LeaseTimeout, 300)) * time.Second / renewalsPerTimeout)
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for {
			select {
			case <-tick:
				ctx, cancel := d.bounded(ctx)
				_, _ = methods.HttpNfcLeaseProgress(ctx, d.api.reads, &types.HttpNfcLeaseProgress{This: lease.Lease, Percent: 50}) // If it expires, the transfer fails.
				cancel()
			case <-ctx.Done():
				return
			}
		}
	})
	return func() { cancel(); renewing.Wait(); stopTicker() }
}

// sendDisk uploads the only disk of an import lease, and returns its key in the lease.
func (d *Driver) sendDisk(ctx context.Context, lease *types.HttpNfcLeaseInfo, content io.Reader, size int64) (key string, err error) {
	i := slices.IndexFunc(lease.DeviceUrl, func(u types.HttpNfcLeaseDeviceUrl) bool { return isTrue(u.Disk) })
	if i < 0 {
		return "", badImage("importing it produced a VM without a disk")
	}
	return lease.DeviceUrl[i].Key, d.callNFC(ctx, lease.DeviceUrl[i], content, size, func(*http.Response) error { return nil })
}

// callNFC posts content to a device of a lease, or gets the device if content is nil, and passes the response to use.
func (d *Driver) callNFC(ctx context.Context, device types.HttpNfcLeaseDeviceUrl, content io.Reader, size int64, use func(*http.Response) error) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, device.Url, content)
	if err != nil {
		return transferError(err)
	}
	if content != nil {
		req.Method, req.ContentLength = http.MethodPost, size
		req.Header.Set("Content-Type", "application/x-vnd.vmware-streamVmdk")
	}
	if req.URL.Hostname() == "*" {
		req.URL.Host, req.Host = d.api.reads.client.URL().Host, ""
	}
	return d.transfer(req, hostThumbprint(device.SslCertificate, nil, device.SslThumbprint), use)
}

// transfer sends a request for a file and passes the response to use. Without a thumbprint, it trusts what the endpoint does.
func (d *Driver) transfer(req *http.Request, thumbprint string, use func(*http.Response) error) error {
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	defer context.AfterFunc(d.api.done, cancel)()
	client := d.api.reads.client.Client
	if check, err := pinThumbprint(thumbprint); err == nil {
		client.Transport = line.Transport(check, connections(true))
	}
	res, err := client.Do(req.WithContext(ctx))
	if err != nil {
		return transferError(err)
	}
	defer func() { _ = res.Body.Close() }()
	if isRefusal(res.StatusCode) {
		return d.refusedTransfer(ctx, req.URL, res.StatusCode)
	}
	if !slices.Contains([]int{http.StatusOK, http.StatusCreated, http.StatusPartialContent}, res.StatusCode) {
		return transferError(&statusError{res.StatusCode})
	}
	return use(res)
}

func transferError(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err // The URL is a credential.
	}
	return fail(&linkError{what: "disk transfer", err: err}, opRead)
}

// digests computes both checksums that the manifest of a lease can have.
type digests struct{ sha1, sha256 hash.Hash }

func newDigests() digests { return digests{sha1.New(), sha256.New()} }

func (s digests) tee(r io.Reader) io.Reader { return io.TeeReader(r, io.MultiWriter(s.sha1, s.sha256)) }

func hasSum(h hash.Hash, want string) bool {
	return strings.EqualFold(hex.EncodeToString(h.Sum(nil)), want)
}

// verify compares the checksum of the transferred bytes with the one that the host computed.
func (d *Driver) verify(ctx context.Context, lease *types.HttpNfcLeaseInfo, key string, sums digests) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	res, err := methods.HttpNfcLeaseGetManifest(ctx, d.api.reads, &types.HttpNfcLeaseGetManifest{This: lease.Lease})
	if err != nil {
		return leaseError(err, opRead)
	}
	for _, entry := range res.Returnval {
		if sum := cmp.Or(entry.Checksum, entry.Sha1); entry.Key == key && (hasSum(sums.sha1, sum) || hasSum(sums.sha256, sum)) {
			return nil
		}
	}
	return drivers.ChecksumMismatch().WithCause(errText("the manifest of the lease has no matching checksum for " + key))
}
