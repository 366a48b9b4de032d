package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// cleanUp deletes whatever any run of the job may have created, and reports what it could not.
func (l *lab) cleanUp(ctx context.Context) error {
	if !l.mayHaveWritten {
		return skipped("nothing was created")
	}
	var left []string
	var errs []error
	note := func(what string, err error) {
		if err != nil {
			left, errs = append(left, what), append(errs, err)
		}
	}
	ctx = drivers.WithKeptDisks(ctx, func(disks []string) error {
		for _, disk := range disks {
			if !slices.Contains(left, "disk "+disk) {
				note("disk "+disk, fmt.Errorf("the driver has kept the disk %s", disk))
			}
		}
		return nil
	})
	for _, m := range []*machine{l.second, l.main} {
		stuck, err := l.removeMachine(ctx, m)
		name := "VM " + l.specOf(m).Name
		if len(stuck) < 2 {
			note(name, err)
			continue
		}
		errs = append(errs, err)
		for _, ref := range stuck {
			left = append(left, name+" with the provider ID "+ref.ID)
		}
	}
	if l.disks() != nil {
		for _, v := range []*volume{l.loose[1], l.loose[0], l.second.volume, l.main.volume} {
			note("volume "+v.name, l.removeVolume(ctx, v))
		}
	}
	l.isReady = false
	l.update(func(p *Progress) { p.Left = left })
	return errors.Join(errs...)
}

// removeMachine deletes the VMs that have the machine's marker, and otherwise the files of an interrupted create.
// It returns the VMs that are left.
func (l *lab) removeMachine(ctx context.Context, m *machine) (stuck []hcp.ProviderRef, _ error) {
	ctx = l.about(ctx, m)
	remove := func(tok drivers.Token) (drivers.Task, error) { return l.Driver.Delete(ctx, tok, m.ref) }
	hasExisted := false
	err := l.await(ctx, func() error {
		refs, err := l.Driver.Find(ctx, m.id)
		if err != nil || len(refs) == 0 {
			return err
		}
		hasExisted, stuck = true, nil
		var errs []error
		for _, m.ref = range refs { // One that cannot be removed does not keep the others.
			err := inOrder(func() error { return l.stop(ctx, m) }, func() error { return l.do(ctx, m.id, remove) })
			if err != nil {
				stuck, errs = append(stuck, m.ref), append(errs, err)
			}
		}
		return cmp.Or(errors.Join(errs...), notYet("the hypervisor reported the VM as deleted, but it still exists"))
	})
	if err != nil || hasExisted {
		return stuck, err
	}
	return nil, l.removeRemains(ctx, m)
}

// removeRemains asks each host to delete a VM that does not exist. A driver whose creates can leave files chooses the same
// provider ID every time, and checks the marker of any VM that has the ID.
func (l *lab) removeRemains(ctx context.Context, m *machine) error {
	info, err := l.Driver.Probe(ctx)
	if err != nil {
		return err
	}
	var unchecked []error
	wasInterrupted := l.IsRepeat || l.CleanUp > 0
	for _, h := range info.Hosts {
		ref := hcp.ProviderRef{ID: m.id.UUID(), Host: h.Name}
		_, err := l.Driver.Get(ctx, ref)
		if wasInterrupted && drivers.IsLocal(err) {
			unchecked = append(unchecked, fmt.Errorf("host %s may have the files of an interrupted create: %w", h.Name, err))
		}
		if !hcp.IsCode(err, hcp.CodeNotFound) {
			continue // The host is down, or another VM has the ID.
		}
		err = l.do(ctx, m.id, func(tok drivers.Token) (drivers.Task, error) { return l.Driver.Delete(ctx, tok, ref) })
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return err
		}
	}
	return errors.Join(unchecked...)
}

func (l *lab) removeVolume(ctx context.Context, v *volume) error {
	record := drivers.VolumeRecord{Name: v.name, Storage: v.storage, IsUnwanted: true}
	ctx = drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{record})
	err := l.until(ctx, v.home, drivers.NoteAlreadyAbsent, func(tok drivers.Token) (drivers.Task, error) {
		return l.disks().DeleteVolume(ctx, tok, hcp.ProviderRef{}, v.name)
	})
	if err == nil {
		v.storage = ""
	}
	return err
}
