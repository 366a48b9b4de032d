package libvirt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

// A libvirt pool of type rbd supplies the monitors, the user and the secret, but HCP manages its images with the rbd
// command and never starts it. libvirt's storage API cannot upload or download an RBD image, cannot delete one that has
// clones, and blocks the listing of all pools on the host while it waits for Ceph.

// rbdPrefix starts the Volume.Storage of an RBD pool, and stands before POOL/IMAGE where an image takes the place of a file.
const rbdPrefix = "rbd:"

const codeNoSecret = 66

var rbdImageForm = regexp.MustCompile(`^vm_[0-9a-f]{32}` + drivers.CopySuffixPattern + `(-seed\.iso|-data-\w+(\.luks)?)?$`)

func isRBD(file string) bool { return strings.HasPrefix(file, rbdPrefix) }

// rbdName is the name of the image for a file. Its format is raw, so it lacks the extension of a disk file.
func rbdName(file string) string { return strings.TrimSuffix(path.Base(file), ".qcow2") }

// baseName is the opposite of rbdName, and path.Base for a real file.
func baseName(file string) string {
	if isRBD(file) && path.Ext(file) == "" {
		return path.Base(file) + ".qcow2"
	}
	return path.Base(file)
}

// rbdFile returns the file name for a source that is an image with one of HCP's names, and otherwise "".
func rbdFile(source *libvirtxml.DomainDiskSource) string {
	if source == nil || source.Network == nil || source.Network.Protocol != "rbd" {
		return ""
	}
	if image := path.Base(source.Network.Name); !rbdImageForm.MatchString(image) && !artefactForm.MatchString(image) {
		return ""
	}
	return rbdPrefix + source.Network.Name
}

// rbdPool is an RBD pool as one host defines it.
type rbdPool struct {
	*rbd.Pool
	hosts []libvirtxml.DomainDiskSourceHost
	auth  libvirtxml.DomainDiskAuth
}

func (p *rbdPool) file(image string) string { return rbdPrefix + p.Name + "/" + image }

// source is how a domain on the pool's host refers to an image.
func (p *rbdPool) source(image string) *libvirtxml.DomainDiskSource {
	return &libvirtxml.DomainDiskSource{Network: &libvirtxml.DomainDiskSourceNetwork{Protocol: "rbd", Name: p.Name + "/" + image,
		Hosts: p.hosts, Auth: &p.auth}}
}

func (d *Driver) isRBDPool(name string) bool { return slices.Contains(d.opts.rbdPools, name) }

// rbdPoolOn reads the pool's definition and its secret from the host. It does not contact Ceph.
func (d *Driver) rbdPoolOn(ctx context.Context, h *host, name string) (*rbdPool, error) {
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) {
		pool, err := lv.StoragePoolLookupByName(name)
		if err != nil {
			return "", err
		}
		return lv.StoragePoolGetXMLDesc(pool, golibvirt.StorageXMLInactive)
	})
	if isCode(err, codeNoPool) {
		return nil, errNoRBDPool.WithCause(errors.New("the host has no pool of that name; install the package " +
			"libvirt-daemon-driver-storage-rbd and define the pool with \"virsh pool-define-as\""))
	}
	var def libvirtxml.StoragePool
	if err == nil {
		err = def.Unmarshal(raw)
	}
	if err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	s := def.Source
	if def.Type != "rbd" || s == nil || s.Auth == nil || s.Auth.Secret == nil {
		return nil, errUnsuitablePool.WithCause(errors.New("it is listed in the cluster option rbd_pools, " +
			"but is not a pool of type rbd with cephx authentication"))
	}
	p := &rbdPool{Pool: &rbd.Pool{Name: s.Name, Storage: name, User: s.Auth.Username, Patience: d.timeout / 4},
		auth: libvirtxml.DomainDiskAuth{Username: s.Auth.Username,
			Secret: &libvirtxml.DomainDiskSecret{Type: "ceph", Usage: s.Auth.Secret.Usage, UUID: s.Auth.Secret.UUID}}}
	for _, monitor := range s.Host {
		p.hosts = append(p.hosts, libvirtxml.DomainDiskSourceHost{Name: monitor.Name, Port: monitor.Port})
		p.Monitors = append(p.Monitors, strings.TrimSuffix(net.JoinHostPort(monitor.Name, monitor.Port), ":"))
	}
	slices.Sort(p.Monitors)
	p.Key, err = cephKey(ctx, h, name, p.auth.Secret)
	return p, err
}

var (
	errNoRBDPool = hcp.Errorf(hcp.CodeConflict, reasonPoolMissing, "the storage pool is not set up on the host").
			WithHint("ask the operator to define the pool on every host")
	errUnsuitablePool = hcp.Errorf(hcp.CodeConflict, reasonPoolType, "the storage pool cannot hold VM disks").
				WithHint("ask the operator to check the pools of the cluster and the zone")
)

func cephKey(ctx context.Context, h *host, pool string, ref *libvirtxml.DomainDiskSecret) ([]byte, error) {
	name := cmp.Or(ref.UUID, ref.Usage)
	unusable := func(why string) error {
		return drivers.StorageOffline(pool, h.name, fmt.Errorf("the libvirt secret %s %s", name, why))
	}
	secret, err := call(ctx, h, func(lv *golibvirt.Libvirt) (golibvirt.Secret, error) {
		if id, err := parseUUID(ref.UUID); err == nil {
			return lv.SecretLookupByUUID(id)
		}
		return lv.SecretLookupByUsage(int32(golibvirt.SecretUsageTypeCeph), ref.Usage)
	})
	if isCode(err, codeNoSecret) {
		return nil, unusable("does not exist; create it with \"virsh secret-define\"")
	}
	var key []byte
	if err == nil {
		key, err = call(ctx, h, func(lv *golibvirt.Libvirt) ([]byte, error) { return lv.SecretGetValue(secret, 0) })
	}
	switch {
	case isCode(err, codeNoSecret):
		return nil, unusable("has no value; store the cephx key with \"virsh secret-set-value\"")
	case libvirtCode(err) != 0:
		return nil, unusable("cannot be read; define it with private='no' (" + err.Error() + ")")
	case err != nil:
		return nil, surelyNot(fail(err, opRead))
	}
	return key, nil
}

// anyRBDPool takes the definition from the first host that has a usable one, and asks connected hosts first.
func (d *Driver) anyRBDPool(ctx context.Context, name string) (*rbdPool, error) {
	var connected, others []*host
	for _, h := range d.hosts {
		if h.control.isConnected() {
			connected = append(connected, h)
		} else {
			others = append(others, h)
		}
	}
	var errs []error
	for _, h := range append(connected, others...) {
		p, err := d.rbdPoolOn(ctx, h, name)
		if err == nil {
			return p, nil
		}
		errs = append(errs, err)
	}
	return nil, worst(errs)
}

// rbdPoolOf returns the host's pool for an RBD disk. The secret tells pools of the same name in two Ceph clusters apart.
func (d *Driver) rbdPoolOf(ctx context.Context, h *host, b block) (found *rbdPool, err error) {
	var failure error
	for _, name := range d.opts.rbdPools {
		p, err := d.rbdPoolOn(ctx, h, name)
		if p == nil && hcp.AsError(err).Code != hcp.CodeConflict {
			return nil, err
		}
		if p == nil || p.file(path.Base(b.file)) != b.file {
			continue
		}
		if secret := b.secret(); found == nil || secret != nil && *secret == *p.auth.Secret {
			found, failure = p, err
		}
	}
	if found == nil {
		return nil, errNoRBDPool.WithCause(fmt.Errorf("host %s defines no pool of the cluster option rbd_pools for disk %s", h.name, b.file))
	}
	return found, failure
}

// secret returns the libvirt secret of an RBD disk, or nil.
func (b block) secret() *libvirtxml.DomainDiskSecret {
	if auth := b.rbd.Network.Auth; auth != nil {
		return auth.Secret
	}
	return nil
}

func isPoolMissing(err error) bool { return err != nil && hcp.AsError(err).Reason == reasonPoolMissing }
