package vsphere

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"
	"github.com/vmware/govmomi/vmdk"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/clock"
)

const (
	// Of the file that a template was made from, both are the SHA-256: the first as long as
	// the import is at work, the second from then on. Only what has the first is ever removed.
	halfKey  = "hcp.importing"
	imageKey = "hcp.image"

	templatePrefix = "hcp-image-"

	// leaseBeat keeps the permission to upload alive: it ends after five minutes of silence.
	leaseBeat = 30 * time.Second
)

func badImage(why string) *hcp.Error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_image", "the image cannot be used: %s", why)
}

func templateName(sha string) string { return templatePrefix + sha[:32] }

// ImportImage makes a template of a disk: a raw one, a stream-optimized VMDK, or an OVA
// with one disk. The artefact is the template's name. What is there already is used again.
func (d *Driver) ImportImage(ctx context.Context, name, sha string, size int64, content io.Reader) (string, error) {
	if raw, err := hex.DecodeString(sha); err != nil || len(raw) != 32 || strings.ToLower(sha) != sha {
		return "", badImage("its sha256 must be 64 lowercase hex digits")
	}
	release, err := d.turns.Take(ctx, "image "+sha)
	if err != nil {
		return "", busy.WithCause(err)
	}
	defer release()
	if isThere, err := d.imported(ctx, sha); err != nil || isThere {
		return templateName(sha), err
	}
	dir, err := os.MkdirTemp("", "hcp-image-")
	if err != nil {
		return "", hcp.Errorf(hcp.CodeInternal, "no_scratch", "a temporary file for the image could not be created").WithCause(err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, templateName(sha)+".vmdk")
	var from platform
	if err := convert(file, sha, size, content, &from); err != nil {
		return "", err
	}
	return templateName(sha), d.upload(ctx, file, name, sha, from)
}

// imported looks for the template, and removes what an earlier import left half.
func (d *Driver) imported(ctx context.Context, sha string) (bool, error) {
	t, err := d.template(ctx, templateName(sha))
	if err == nil {
		return t.key(imageKey) == sha, nil
	}
	if !hcp.IsCode(err, hcp.CodeNoCapacity) {
		return false, err
	}
	var left []types.ManagedObjectReference
	err = d.sweep(ctx, []types.PropertySpec{{Type: "VirtualMachine", PathSet: []string{"name", "config.template"}}}, func(page []types.ObjectContent) error {
		var machines []mo.VirtualMachine
		if err := mo.LoadObjectContent(page, &machines); err != nil {
			return fail(err, opRead)
		}
		for _, m := range machines {
			if m.Name == templateName(sha) {
				left = append(left, m.Self)
			}
		}
		return nil
	})
	if err != nil || len(left) == 0 {
		return false, err
	}
	var half mo.VirtualMachine
	if err := d.read(ctx, left[:1], "VirtualMachine", []string{"config.extraConfig"}, &half); err != nil {
		return false, err
	}
	if half.Config == nil || keyIn(half.Config.ExtraConfig, halfKey) != sha {
		return false, hcp.Errorf(hcp.CodeConflict, "exists", "a VM in the cluster already has the name of this image's template").
			WithHint("convert " + templateName(sha) + " back into a template, or rename it")
	}
	res, err := methods.Destroy_Task(ctx, d.api.changes, &types.Destroy_Task{This: half.Self})
	if err != nil {
		return false, fail(err, opChange)
	}
	return false, d.settled(ctx, res.Returnval)
}

func (t *template) key(name string) string { return keyIn(t.Config.ExtraConfig, name) }

// upload makes a machine around the disk, and a template of it.
func (d *Driver) upload(ctx context.Context, file, name, sha string, from platform) error {
	disk, err := vmdk.Stat(file)
	if err != nil {
		return badImage("it is not a stream-optimized VMDK; convert it with qemu-img convert -O vmdk -o subformat=streamOptimized").WithCause(err)
	}
	disk.ImportName = templateName(sha)
	lease, err := d.lease(ctx, from, disk, name, sha)
	if hcp.IsCode(err, hcp.CodeInvalidRequest) && from != (platform{}) {
		d.log.WarnContext(ctx, "vCenter rejected the virtual hardware of the OVA; importing its disk with the defaults", "image", name, "error", err)
		lease, err = d.lease(ctx, platform{}, disk, name, sha)
	}
	if err != nil {
		return err
	}
	entity, err := d.fill(ctx, lease, file, disk.Size)
	if err != nil {
		_, _ = methods.HttpNfcLeaseAbort(context.WithoutCancel(ctx), d.api.changes, &types.HttpNfcLeaseAbort{This: lease}) // it ends by itself, and the next try removes the rest
		return err
	}
	if _, err := methods.HttpNfcLeaseComplete(ctx, d.api.changes, &types.HttpNfcLeaseComplete{This: lease}); err != nil {
		return fail(err, opChange)
	}
	res, err := methods.ReconfigVM_Task(ctx, d.api.changes, &types.ReconfigVM_Task{This: entity, Spec: types.VirtualMachineConfigSpec{
		ExtraConfig: []types.BaseOptionValue{&types.OptionValue{Key: halfKey, Value: ""}, &types.OptionValue{Key: imageKey, Value: sha}}}})
	if err != nil {
		return fail(err, opChange)
	}
	if err := d.settled(ctx, res.Returnval); err != nil {
		return err
	}
	_, err = methods.MarkAsTemplate(ctx, d.api.changes, &types.MarkAsTemplate{This: entity})
	return fail(err, opChange)
}

// lease asks for a machine whose disk is yet to come.
func (d *Driver) lease(ctx context.Context, from platform, disk *vmdk.Info, name, sha string) (ref types.ManagedObjectReference, err error) {
	description, err := from.descriptor(disk)
	if err != nil {
		return ref, hcp.Errorf(hcp.CodeInternal, "ovf", "the OVF descriptor for the image could not be generated").WithCause(err)
	}
	s, err := d.survey(ctx)
	if err != nil {
		return ref, err
	}
	at, err := s.home(d.opts)
	if err != nil {
		return ref, err
	}
	pool, err := s.pool(at, d.opts, "")
	if err != nil {
		return ref, err
	}
	store := d.opts.datastore
	if store == "" {
		if store, err = s.roomiest(at); err != nil {
			return ref, err
		}
	}
	ds, err := s.store(at, "datastore", store, gibOf(disk.Capacity))
	if err != nil {
		return ref, err
	}
	host, err := d.hostFor(ctx, s, at, ds)
	if err != nil {
		return ref, err
	}
	content, err := d.content(ctx)
	if err != nil {
		return ref, fail(err, opRead)
	}
	made, err := methods.CreateImportSpec(ctx, d.api.reads, &types.CreateImportSpec{This: *content.OvfManager, OvfDescriptor: description, ResourcePool: pool, Datastore: ds.Self,
		Cisp: &types.OvfCreateImportSpecParams{EntityName: templateName(sha), DiskProvisioning: string(types.OvfCreateImportSpecParamsDiskProvisioningTypeThin), HostSystem: host}})
	if err != nil {
		return ref, fail(err, opRead)
	}
	if len(made.Returnval.Error) > 0 {
		return ref, badImage("the hypervisor rejected it").WithCause(errText(made.Returnval.Error[0].LocalizedMessage))
	}
	if spec, ok := made.Returnval.ImportSpec.(*types.VirtualMachineImportSpec); ok {
		spec.ConfigSpec.Annotation = "Image " + name + ", imported by HCP"
		spec.ConfigSpec.ExtraConfig = append(spec.ConfigSpec.ExtraConfig, &types.OptionValue{Key: halfKey, Value: sha})
	}
	res, err := methods.ImportVApp(ctx, d.api.changes, &types.ImportVApp{This: pool, Spec: made.Returnval.ImportSpec, Folder: &at.folder, Host: host})
	if err != nil {
		return ref, fail(err, opChange)
	}
	return res.Returnval, nil
}

// roomiest is the datastore of the cluster with the most room that all its hosts reach,
// or any when there is none.
func (s *site) roomiest(at home) (name string, err error) {
	var most, best int64 = -1, -1
	for _, ref := range at.compute.Datastore {
		ds, ok := s.datastore(ref)
		if !ok || !ds.Summary.Accessible {
			continue
		}
		reach := int64(0)
		for _, h := range s.hostsOf(at.compute) {
			for _, one := range h.Datastore {
				if one == ref {
					reach++
				}
			}
		}
		if reach > most || reach == most && ds.Summary.FreeSpace > best {
			name, most, best = ds.Name, reach, ds.Summary.FreeSpace
		}
	}
	if name == "" {
		return "", noRoom
	}
	return name, nil
}

// fill sends the disk as soon as the lease is ready, and gives the machine.
func (d *Driver) fill(ctx context.Context, ref types.ManagedObjectReference, file string, size int64) (entity types.ManagedObjectReference, err error) {
	var lease mo.HttpNfcLease
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		lease = mo.HttpNfcLease{}
		if err := d.read(ctx, []types.ManagedObjectReference{ref}, "HttpNfcLease", []string{"state", "error", "info"}, &lease); err != nil {
			return entity, err
		}
		if lease.State == types.HttpNfcLeaseStateError && lease.Error != nil {
			return entity, fail(&taskError{fault: lease.Error.Fault, message: lease.Error.LocalizedMessage}, opChange)
		}
		if lease.State == types.HttpNfcLeaseStateReady && lease.Info != nil {
			break
		}
		if !waited(ctx, pause) {
			return entity, fail(ctx.Err(), opChange)
		}
	}
	for _, device := range lease.Info.DeviceUrl {
		if device.Disk == nil || !*device.Disk {
			continue
		}
		tick, stop := clock.Real().NewTicker(leaseBeat)
		ctx, cancel := context.WithCancel(ctx)
		beating := make(chan struct{})
		go func() {
			defer close(beating)
			for {
				select {
				case <-tick:
					_, _ = methods.HttpNfcLeaseProgress(ctx, d.api.reads, &types.HttpNfcLeaseProgress{This: ref, Percent: 50})
				case <-ctx.Done():
					return
				}
			}
		}()
		err := d.put(ctx, device, file, size)
		cancel()
		<-beating
		stop()
		return lease.Info.Entity, err
	}
	return entity, badImage("importing it produced a VM without a disk")
}

func (d *Driver) put(ctx context.Context, device types.HttpNfcLeaseDeviceUrl, file string, size int64) error {
	to, err := url.Parse(device.Url)
	if err != nil {
		return fail(&linkError{what: "upload", err: err}, opRead)
	}
	over := &http.Client{Transport: d.api.reads.client.Client.Transport}
	if to.Hostname() == "*" {
		to.Host = d.api.reads.client.URL().Host
	}
	if check, err := vouched(device.SslThumbprint); err == nil {
		over.Transport = line.Transport(check, connections(true))
	}
	f, err := os.Open(file)
	if err != nil {
		return hcp.Errorf(hcp.CodeInternal, "no_scratch", "the temporary copy of the image cannot be read").WithCause(err)
	}
	defer f.Close()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), f)
	if err != nil {
		return fail(&linkError{what: "upload", err: err}, opRead)
	}
	req.ContentLength = size
	req.Header.Set("Content-Type", "application/x-vnd.vmware-streamVmdk")
	res, err := over.Do(req)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // its text holds the way in
		}
		return fail(&linkError{what: "upload", err: err}, opRead)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK && res.StatusCode != http.StatusCreated {
		return fail(&linkError{what: "upload", err: &statusError{res.StatusCode}}, opRead)
	}
	return nil
}
