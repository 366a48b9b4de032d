package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	// targetFolder is the backup target, in the site's folder. hcpd runs there and reaches the target through
	// /proc/self/cwd, so the stored endpoint is valid wherever the baseline is unpacked.
	targetFolder = "backups"
	vmBackup     = project + "/backups/weekly"
	diskContent  = "This text begins the boot disk of the VM that was backed up.\n"
)

// populateBackups backs up a VM with restic. Its disk is almost empty, which keeps the repository small.
func (s *site) populateBackups() {
	must(s.t, os.Mkdir(s.path(targetFolder), 0o700))
	s.call("POST /v1/ops/providers", `{"name": "nas", "driver": "backup-folder", "endpoint": "/proc/self/cwd/`+targetFolder+`"}`)
	s.runJob("POST "+project+"/vms", newVM("db"))
	raw := s.tempFile(diskContent)
	output(s.t, exec.Command("qemu-img", "convert", "-f", "raw", "-O", "qcow2", raw, raw+".qcow2"))
	must(s.t, s.sim.SetDisk(s.t.Context(), s.vmID("db"), "", []byte(readFile(s.t, raw+".qcow2"))))
	s.create("backups", `{"name": "weekly", "vm": "db", "labels": {"keep": "yes"}}`)
	s.create("backup-schedules", `{"name": "nightly", "vm": "db", "cron": "30 1 * * *", "time_zone": "Europe/Berlin", "keep_weekly": 4}`)
	// The reserve is 32 MiB of random bytes, and hcpd fills it again.
	must(s.t, os.Truncate(s.path(targetFolder+"/hcp-reserve"), 0))
}

// checkRepository lists the recorded repository with the key that hcpd derives, verifies its backup and restores it.
func (s *site) checkRepository() {
	backup := s.call("GET "+vmBackup, "")
	list := exec.Command("restic", "snapshots", "--json", "--no-cache", "--no-lock", "--tag", "backup="+text(backup, "id"))
	list.Env = append(os.Environ(),
		"RESTIC_REPOSITORY="+s.path(targetFolder+"/"+text(backup, "project")),
		"RESTIC_PASSWORD="+text(s.call("GET "+project+"/backup-key", ""), "password"))
	if snapshots := output(s.t, list); !strings.Contains(snapshots, `"disk=boot"`) {
		s.t.Errorf("the repository has no snapshot of the boot disk: %s", snapshots)
	}

	s.runJob("POST "+vmBackup+"/verify", "")
	if verified := s.call("GET "+vmBackup, ""); text(verified, "usable") != "true" || field(verified, "verified_at") == nil {
		s.t.Errorf("after its verification, the backup is %v", verified)
	}

	s.runJob("POST "+vmBackup+"/restore", `{"name": "restored"}`)
	disk, err := s.sim.Disk(s.t.Context(), s.vmID("restored"), "")
	must(s.t, err)
	output(s.t, exec.Command("qemu-img", "compare", "-f", "raw", "-F", "qcow2", s.tempFile(diskContent), s.tempFile(string(disk))))
}

func (s *site) vmID(name string) string {
	return text(s.call(fmt.Sprintf("GET %s/vms/%s", project, name), ""), "id")
}

func (s *site) tempFile(content string) string {
	path := filepath.Join(s.t.TempDir(), "disk")
	writeFile(s.t, content, path)
	return path
}
