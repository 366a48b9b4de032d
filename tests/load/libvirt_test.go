package load

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// libvirtCreates compares creating and starting VMs on a real libvirt host through HCP and with virsh.
func libvirtCreates(b *bench) {
	const rounds, n, concurrency = 3, 20, 4
	host := harness.LibvirtHost(b)
	w := harness.Start(b, harness.Options{Libvirt: host, Env: map[string]string{ // These undo the harness's short intervals.
		"HCP_LOG__LEVEL": "warn", "HCP_PROVIDER__PROBE_INTERVAL": "10s", "HCP_PROVIDER__INVENTORY_INTERVAL": "10s",
		"HCP_ACTORS__SCAN": "5s", "HCP_VM_METRICS__INTERVAL": "30s"}})
	w.ImportImage("guest", hcp.FirmwareBIOS, emptyImage(b))
	model := w.P.Made(b, "model", harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", "tiny"),
		harness.With("power", "stopped"))
	scripts := virshScripts(b, host, model.ID, n)

	each := func(do func(i int) error) sample {
		var group errgroup.Group
		group.SetLimit(concurrency)
		began := now()
		for i := range n {
			group.Go(func() error { return do(i) })
		}
		check(b, group.Wait())
		return sample{elapsed: milliseconds(now().Sub(began))}
	}
	virsh := func(commands string) error {
		_, err := host.TryVirsh(commands)
		return err
	}
	withVirsh := func(int) sample {
		w.Stop()
		s := each(func(i int) error { return virsh(scripts[i]) })
		each(func(i int) error {
			return virsh(fmt.Sprintf("destroy script-%[1]d; undefine script-%[1]d; vol-delete script-%[1]d.qcow2 hcp; "+
				"vol-delete script-%[1]d-seed.iso hcp", i))
		})
		w.Restart()
		return s
	}
	withHCP := func(round int) sample {
		c := newCaller(&world{URL: w.Ready.URL, Token: w.Ready.Token, Project: w.Ready.Project})
		var ids [n]string
		s := each(func(i int) (err error) {
			name := fmt.Sprintf("hcp-%d-%d", round, i)
			ids[i], _, _, err = c.verb(http.MethodPost, "/vms", name, `{"name":"`+name+`","image":"guest","flavor":"tiny","zone":"libvirt"}`)
			return err
		})
		each(func(i int) error {
			_, _, _, err := c.verb(http.MethodDelete, "/vms/"+ids[i], "", "")
			return err
		})
		return s
	}
	times := inTurns([2]func(int) sample{withVirsh, withHCP}, rounds, func(run func(int) sample, round int) sample { return run(round) })
	b.sayHeading("", "virsh", "HCP")
	b.sayRatios(fmt.Sprint(n, " VMs"), times, elapsed)
}

// emptyImage has no operating system, because booting emulated guests would take most of the measured time.
func emptyImage(b *bench) []byte {
	file := filepath.Join(b.TempDir(), "empty.qcow2")
	check(b, exec.Command("qemu-img", "create", "-f", "qcow2", file, "64M").Run())
	content, err := os.ReadFile(file)
	check(b, err)
	return content
}

// virshScripts returns the virsh commands that create and start each of n VMs like the model.
func virshScripts(b *bench, host *harness.Host, model hcp.VMID, n int) (scripts []string) {
	dir, id := b.TempDir(), string(model)
	seed := filepath.Join(dir, "seed.iso")
	host.Virsh(b, "vol-download", "--pool", "hcp", id+"-seed.iso", seed)
	disk := host.Virsh(b, "vol-dumpxml", "--pool", "hcp", id+".qcow2")
	image := regexp.MustCompile(`<backingStore>\s*<path>(.*)</path>`).FindStringSubmatch(disk)
	if image == nil {
		b.Fatalf("the model's disk has no backing image:\n%s", disk)
	}
	identity := regexp.MustCompile(`(?s)<uuid>.*?</uuid>|<metadata>.*?</metadata>|<mac .*?/>`)
	domain := identity.ReplaceAllString(host.Virsh(b, "dumpxml", "--security-info", model.UUID()), "")
	modelName := host.Virsh(b, "domname", model.UUID())
	for i := range n {
		name := fmt.Sprint("script-", i)
		file := filepath.Join(dir, name+".xml")
		check(b, os.WriteFile(file, []byte(strings.NewReplacer(id, name, modelName, name).Replace(domain)), 0o600))
		scripts = append(scripts, fmt.Sprintf("vol-create-as hcp %[1]s.qcow2 1G --format qcow2 --backing-vol %[2]s --backing-vol-format qcow2; "+
			"vol-create-as hcp %[1]s-seed.iso 0; vol-upload %[1]s-seed.iso %[3]s hcp; define %[4]s; start %[1]s", name, image[1], seed, file))
	}
	return scripts
}
