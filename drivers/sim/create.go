package sim

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// Provider ids have fifteen digits: with a million machines the odds that two
// ids meet are one in two thousand, and then Create says ref_taken.
const (
	lowestRef = 100_000_000_000_000
	refSpan   = 900_000_000_000_000
)

// A simulated hypervisor has two networks.
const (
	defaultNetwork = "default"
	secondNetwork  = "private"
)

func (d *Driver) checkNetworks(names ...string) error {
	if !d.hasOVN && slices.Contains(names, hcp.OnOVN) {
		return drivers.NoSubnets()
	}
	if slices.ContainsFunc(names, func(n string) bool { return n != defaultNetwork && n != secondNetwork && n != hcp.OnOVN }) {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "unknown_network", "the cluster has no network with this name").
			WithHint("omit the network to use the cluster's default")
	}
	return nil
}

// Prepare derives the provider id from the VM's: the same VM gets
// the same id again, and another one for each id that was taken.
func (d *Driver) Prepare(ctx context.Context, _ drivers.Token, spec drivers.Spec, taken []string) (hcp.ProviderRef, error) {
	if err := d.checkNetworks(spec.Networks...); err != nil {
		return hcp.ProviderRef{}, err
	}
	host, err := d.chooseHost(ctx, spec)
	if err != nil {
		return hcp.ProviderRef{}, err
	}
	for n := uint32(0); ; n++ {
		sum := sha256.Sum256(binary.BigEndian.AppendUint32([]byte(spec.VM), n))
		id := strconv.FormatUint(lowestRef+binary.BigEndian.Uint64(sum[:])%refSpan, 10)
		if !slices.Contains(taken, id) {
			return hcp.ProviderRef{ID: id, Host: host}, nil
		}
	}
}

// Create clones the image into a machine that carries the marker from its first moment.
func (d *Driver) Create(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec) (drivers.Task, error) {
	var a simapi.TaskAnswer
	addresses := make([]string, len(spec.Networks))
	for i := range min(len(spec.NICs), len(addresses)) {
		addresses[i] = spec.NICs[i].IP()
	}
	req := simapi.CloneRequest{
		ID: ref.ID, Name: spec.Name, Marker: string(tok.VM), Host: ref.Host, Image: spec.Image, Firmware: string(spec.Firmware),
		VCPUs: spec.VCPUs, MemoryMiB: spec.MemoryMiB, DiskGiB: spec.DiskGiB, Hostname: spec.Hostname, Networks: spec.Networks, Addresses: addresses,
		SSHKeys: spec.SSHKeys, UserData: spec.UserData, Installation: spec.Installation,
	}
	req.Blank, req.Platform = spec.BlankDisk, simapi.Platform{SecureBoot: spec.SecureBoot, TPM: spec.TPM, GPUs: spec.GPUs}
	for _, nic := range spec.NICs {
		req.MACs = append(req.MACs, nic.MAC)
	}
	err := d.api.call(ctx, simapi.OpClone, req, &a)
	if refusedField(err, "installation") {
		req.Installation = ""
		err = d.api.call(ctx, simapi.OpClone, req, &a)
	}
	if said(err, simapi.CodeTaken) {
		return d.already(ctx, tok, ref)
	}
	if err != nil {
		return drivers.Task{}, classify(simapi.OpClone, err)
	}
	return taskOf(a.Task)
}

// already looks whose the machine under ref is. One of ours that is still being
// cloned is waited for through the task that clones it.
func (d *Driver) already(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, err := d.get(ctx, ref)
	if err != nil {
		if hcp.IsCode(err, hcp.CodeNotFound) { // gone between the two calls: nothing is known for sure
			err = hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the VM is locked by another hypervisor operation").WithCause(err)
		}
		return drivers.Task{}, err
	}
	switch {
	case m.Marker != string(tok.VM):
		return drivers.Task{}, classify(simapi.OpClone, simapi.Errorf(simapi.CodeTaken, "id %s carries marker %q", ref.ID, m.Marker))
	case m.Lock != nil && m.Lock.Op == simapi.OpClone:
		return drivers.Task{Ref: hcp.TaskRef{ID: m.Lock.Task, Op: string(simapi.OpClone)}, Note: drivers.NoteAlreadyThere}, nil
	}
	return drivers.Finished(drivers.NoteAlreadyThere), nil
}

// Configure has nothing left to do: a clone sets sizes, seed and networks in one effect.
func (d *Driver) Configure(context.Context, drivers.Token, hcp.ProviderRef, drivers.Spec) (drivers.Task, bool, error) {
	return drivers.Finished(""), false, nil
}

// taskOf makes the driver's task of the hypervisor's.
func taskOf(t simapi.Task) (drivers.Task, error) {
	switch t.State {
	case simapi.TaskDone:
		return drivers.Finished(""), nil
	case simapi.TaskFailed:
		return drivers.Task{}, taskError(t)
	}
	return drivers.Task{Ref: hcp.TaskRef{ID: t.ID, Op: string(t.Op)}}, nil
}

func taskError(t simapi.Task) *hcp.Error {
	if t.Error == nil {
		return hcp.Errorf(hcp.CodeInternal, "provider_error", "the hypervisor operation failed")
	}
	return classify(t.Op, t.Error)
}
