package model

import (
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// These are HCP's conventions, which the fault controls need in order to name VMs and volumes.
var (
	markerLine = regexp.MustCompile(`(?m)^hcp/1 vm=(\S+)(?: installation=(\S+))?.*\n?`)
	creatingID = regexp.MustCompile(`^hcp/1 .* creating=(\S+)`)
	volumePath = regexp.MustCompile(`\\volumes\\([^\\]+)\\`)
)

// ProviderID is the ID by which HCP knows the VM.
func (v *VM) ProviderID() string {
	if m := creatingID.FindStringSubmatch(v.Notes); m != nil {
		return m[1]
	}
	if v.BaseBoardSerialNumber == strings.ReplaceAll(v.ID, "-", "") {
		return strings.ToLower(strings.Trim(v.BIOSGUID, "{}"))
	}
	return v.ID
}

func (v *VM) marker() (vm, installation string) {
	if m := markerLine.FindStringSubmatch(v.Notes); m != nil {
		return m[1], m[2]
	}
	return "", ""
}

// Find returns the VM with that provider ID or ownership marker, or nil.
func (w *World) Find(id string) *VM {
	for _, v := range w.VMs {
		if marker, _ := v.marker(); id != "" && (marker == id || v.ProviderID() == id) {
			return v
		}
	}
	return nil
}

func (w *World) find(id string) (*VM, *simapi.Error) {
	if v := w.Find(id); v != nil {
		return v, nil
	}
	return nil, simapi.Errorf(simapi.CodeNotFound, "no VM has the marker or ID %q", id)
}

// list describes every VM, and every disk that is neither an image nor the boot disk of a VM.
func (w *World) list(simapi.OK) (simapi.ListAnswer, *simapi.Error) {
	a := simapi.ListAnswer{Machines: []simapi.ListedEntry{}, Volumes: []simapi.Volume{}}
	attachedTo, isBootDisk := map[*File]string{}, map[*File]bool{}
	for _, v := range w.VMs {
		m := w.describe(v)
		for i, d := range v.Disks {
			chain := w.Chain(v.Host, d.Path)
			if len(chain) == 0 {
				continue
			}
			base, gib := chain[len(chain)-1], int(chain[0].describe().VirtualBytes>>30)
			if attachedTo[base], isBootDisk[base] = m.ID, i == 0; i == 0 {
				m.DiskGiB = gib
			} else {
				m.Volumes, m.VolumeGiB = append(m.Volumes, base.Path), append(m.VolumeGiB, gib)
			}
		}
		a.Machines = append(a.Machines, simapi.ListedEntry{Machine: m, Ours: m.Marker != ""})
	}
	for _, f := range w.Files {
		if extension(f.Path) != ".vhdx" || isBootDisk[f] || strings.Contains(f.Path, `\images\`) {
			continue
		}
		volume := simapi.Volume{ID: f.Path, GiB: int(f.VirtualBytes >> 30), Machine: attachedTo[f]}
		if m := volumePath.FindStringSubmatch(f.Path); m != nil {
			volume.Owner, volume.Serial = m[1], hcp.VolumeSerial(f.WWN())
		}
		a.Volumes = append(a.Volumes, volume)
	}
	return a, nil
}

func (w *World) describe(v *VM) simapi.Machine {
	m := simapi.Machine{ID: v.ProviderID(), Name: v.Name, Host: v.Host.Address, VCPUs: v.Processors, MemoryMiB: int(v.MemoryBytes >> 20),
		Power:     map[int]string{Running: simapi.Running, Off: simapi.Stopped, Saved: simapi.Suspended, Paused: simapi.Paused}[v.State],
		Firmware:  map[int]string{1: "bios", 2: "uefi"}[v.Generation],
		HAManaged: v.IsClustered}
	m.Marker, m.Installation = v.marker()
	for i := range v.NICs {
		m.Addresses = append(m.Addresses, w.GuestAddresses(v, i)...)
	}
	if i := slices.IndexFunc(w.Jobs, func(j *Job) bool { return j.IsRunning() && j.VM == v }); i >= 0 {
		m.Lock = &simapi.Lock{Task: w.Jobs[i].ID, Op: w.Jobs[i].Op}
	}
	return m
}

// vmFiles returns the paths of the files and folders that HCP has created for VMs and volumes.
func (w *World) vmFiles(simapi.OK) ([]string, *simapi.Error) {
	paths := []string{}
	for _, f := range w.Files {
		if strings.Contains(f.Path, `\vms\`) || strings.Contains(f.Path, `\volumes\`) {
			paths = append(paths, f.Path)
		}
	}
	return paths, nil
}
