package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

const secondProject = "b\u00fcro"

// manifestGenerator declares random VMs and writes them with random spellings into random folder layouts.
type manifestGenerator struct {
	t   *testing.T
	r   *rand.Rand
	api *client.Client
	ids map[string]string // by type/name
	log strings.Builder   // the files of the last call of write
}

// declaredVM is what the documents say of one VM, in canonical spelling.
type declaredVM struct {
	meta manifest.Metadata
	spec *manifest.VM         // nil if only the Volume document refers to the VM
	log  *manifest.VolumeSpec // a volume in a document of its own
}

func newManifestGenerator(t *testing.T, w *harness.World, r *rand.Rand) *manifestGenerator {
	t.Helper()
	api, err := client.New(w.Ready.URL, w.Ready.Token)
	ok(t, err)
	me, err := api.WhoAmI(t.Context())
	ok(t, err)
	g := &manifestGenerator{t: t, r: r, api: api, ids: map[string]string{}}
	id := func(key, token string, args ...string) {
		code, out, errOut := hcpctlAs(t, w, token, append(args, "--jq", ".id")...)
		if code != hcp.ExitOK {
			t.Fatalf("hcpctl %q: %s", args, errOut)
		}
		g.ids[key] = strings.TrimSpace(out)
	}
	ops := w.Ready.OpsToken
	id("project/demo", ops, "project", "get", "demo")
	id("project/"+secondProject, ops, "project", "create", secondProject, "--org", string(me.Projects[0].Org))
	id("binding", ops, "role-binding", "create", me.Subject, "project-owner", "--in-project", secondProject)
	id("network", ops, "network", "create", "r\u00e9seau", "--zone", "local", "--cluster", w.Cluster()+"=private", "--cidr", "2001:db8::/64")
	for _, key := range []string{"image/tiny", "flavor/tiny", "flavor/small", "zone/local"} {
		kind, name, _ := strings.Cut(key, "/")
		id(key, ops, kind, "get", name)
	}
	return g
}

func pick[T any](r *rand.Rand, options ...T) T { return options[r.IntN(len(options))] }

// declare returns random declarations by project/name. It keeps to changes that apply can make: disks never shrink.
func (g *manifestGenerator) declare(live map[string]hcp.VMView) map[string]declaredVM {
	r, wanted := g.r, map[string]declaredVM{}
	for p, project := range []string{"demo", secondProject} {
		for n, name := range []string{"web", "db", "caf\u00e9"} {
			now, exists := live[project+"/"+name]
			if n > 0 && r.IntN(4) == 0 { // Each project keeps a document, which puts it into the scope of prune.
				continue
			}
			size := func(volume string) manifest.VolumeSpec {
				gib, _ := strconv.Atoi(factsOf(now)["volumes."+volume+".size_gib"])
				if gib > 0 && r.IntN(3) > 0 {
					return manifest.VolumeSpec{SizeGiB: gib, Detached: r.IntN(2) == 0}
				}
				return manifest.VolumeSpec{SizeGiB: gib + 1}
			}
			d := declaredVM{meta: manifest.Metadata{Name: name, Project: project}}
			if r.IntN(3) == 0 {
				d.log = new(size(name + "-log"))
			}
			if !exists || d.log == nil || r.IntN(2) == 0 {
				d.meta.Labels = pick(r, nil, map[string]string{}, map[string]string{"app": "x"}, map[string]string{"app": "x", "backup": ""},
					map[string]string{"app": "x", "backup": "none", "name": "n"}, map[string]string{"app": "x", "name": ""})
				d.spec = &manifest.VM{Image: "tiny", Flavor: pick(r, "tiny", "small"), Zone: pick(r, "", "local"),
					DiskGiB:     pick(r, 0, 0, max(now.Flavor.DiskGiB, 1), now.Flavor.DiskGiB+1),
					Power:       pick(r, "", hcp.PowerRunning, hcp.PowerStopped),
					Description: pick(r, nil, new(""), new("shop")),
					ExpiresAt:   pick(r, nil, new(""), new("2099-01-01T00:00:00Z"), new("2099-06-01T00:00:00.5Z")),
					Reconcile:   pick(r, nil, &hcp.Reconcile{Power: hcp.DriftReport}, &hcp.Reconcile{Power: hcp.DriftAccept}),
					Volumes:     pick(r, nil, []manifest.VMVolume{}, []manifest.VMVolume{{Name: "donn\u00e9es", VolumeSpec: size("donn\u00e9es")}}),
					Networks:    []string{"r\u00e9seau"}, Addresses: map[string]string{"r\u00e9seau": fmt.Sprintf("2001:db8::a%d%d", p, n)}}
			}
			wanted[project+"/"+name] = d
		}
	}
	return wanted
}

// facts returns the values that the VM must have after apply, by the keys of factsOf.
func (d declaredVM) facts() map[string]string {
	facts := map[string]string{}
	volume := func(name string, v manifest.VolumeSpec) {
		facts["volumes."+name+".size_gib"], facts["volumes."+name+".detached"] = strconv.Itoa(v.SizeGiB), strconv.FormatBool(v.Detached)
	}
	if d.log != nil {
		volume(d.meta.Name+"-log", *d.log)
	}
	if d.spec == nil {
		return facts
	}
	facts["flavor"] = d.spec.Flavor
	for _, v := range d.spec.Volumes {
		volume(v.Name, v.VolumeSpec)
	}
	for _, key := range []string{"app", "backup", "name"} {
		if value, has := d.meta.Labels[key]; has {
			facts["labels."+key] = strconv.Quote(value)
		} else if d.meta.Labels != nil {
			facts["labels."+key] = ""
		}
	}
	if d.spec.Power != "" {
		facts["power"] = string(d.spec.Power)
	}
	if d.spec.Description != nil {
		facts["description"] = *d.spec.Description
	}
	return facts
}

func (g *manifestGenerator) name(name string) string {
	return pick(g.r, norm.NFC, norm.NFD).String(name)
}

// ref spells a reference as a name, an id or an LRN.
func (g *manifestGenerator) ref(kind, name, id string) string {
	if id == "" {
		return g.name(name)
	}
	return pick(g.r, g.name(name), id, hcp.LRNOf(kind, id))
}

// documents spells the declarations at random.
func (g *manifestGenerator) documents(wanted map[string]declaredVM, live map[string]hcp.VMView) (docs []manifest.Document) {
	known := func(kind, name string) string { return g.ref(kind, name, g.ids[kind+"/"+name]) }
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		d := wanted[key]
		meta := func(name string, labels map[string]string) manifest.Metadata {
			m := manifest.Metadata{Name: g.name(name), Project: known("project", d.meta.Project), Labels: labels}
			if d.meta.Project == "demo" && g.r.IntN(4) == 0 {
				m.Project = ""
			}
			return m
		}
		if d.log != nil {
			docs = append(docs, manifest.Document{Kind: "Volume", Meta: meta(d.meta.Name+"-log", nil),
				Spec: manifest.Volume{VM: g.ref("vm", d.meta.Name, string(live[key].ID)), VolumeSpec: *d.log}})
		}
		if d.spec == nil {
			continue
		}
		s := *d.spec
		s.Image, s.Flavor, s.Zone = known("image", s.Image), known("flavor", s.Flavor), known("zone", s.Zone)
		network := s.Networks[0]
		ip := netip.MustParseAddr(s.Addresses[network])
		s.Networks = []string{g.name(network)}
		s.Addresses = map[string]string{g.name(network): pick(g.r, ip.String(), strings.ToUpper(ip.String()), ip.StringExpanded())}
		if s.Volumes = slices.Clone(s.Volumes); len(s.Volumes) > 0 {
			s.Volumes[0].Name = g.name(s.Volumes[0].Name)
		}
		if s.ExpiresAt != nil && *s.ExpiresAt != "" {
			at, err := time.Parse(time.RFC3339, *s.ExpiresAt)
			ok(g.t, err)
			s.ExpiresAt = new(at.In(time.FixedZone("", pick(g.r, 0, 3600, -19800))).Format(time.RFC3339Nano))
		}
		docs = append(docs, manifest.Document{Kind: "VM", Meta: meta(d.meta.Name, d.meta.Labels), Spec: s})
	}
	g.r.Shuffle(len(docs), func(i, j int) { docs[i], docs[j] = docs[j], docs[i] })
	return docs
}

// write spreads the documents over a new folder tree and returns the --file arguments for it.
func (g *manifestGenerator) write(wanted map[string]declaredVM, live map[string]hcp.VMView) (args []string) {
	t, r, root := g.t, g.r, g.t.TempDir()
	g.log.Reset()
	file := func(name, text string) {
		ok(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o750))
		ok(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
		fmt.Fprintf(&g.log, "%s: %q\n", name, text)
	}
	link := func(name, target string) {
		ok(t, os.Symlink(target, filepath.Join(root, name)))
		fmt.Fprintf(&g.log, "%s -> %s\n", name, target)
	}
	file("deploy/README.md", "not: [a manifest")
	file("deploy/.git/config.yaml", "not: [a manifest")
	link("deploy/.#lock.yaml", "nowhere")
	link("deploy/loop", ".")
	link("current", "deploy")
	args = []string{"-f", root + "/" + pick(r, "deploy", "deploy/", "current", "current/loop", "current/../deploy")}
	for docs := g.documents(wanted, live); len(docs) > 0; {
		n, text := min(len(docs), 1+r.IntN(3)), ""
		for _, d := range docs[:n] {
			yaml, err := manifest.Write([]manifest.Document{d})
			ok(t, err)
			flow, err := json.Marshal(d)
			ok(t, err)
			text += pick(r, "---\n", "---\n# An empty document.\n---\n") + pick(r, string(yaml), string(flow)+"\n")
		}
		text = strings.ReplaceAll(text, "\n", pick(r, "\n", "\r\n", "\r"))
		docs = docs[n:]
		dir := "d" + strconv.Itoa(len(docs))
		name := dir + pick(r, ".yaml", ".yml", ".json", ".YAML")
		switch r.IntN(6) {
		case 0:
			file("deploy/"+name, text)
		case 1:
			file("deploy/"+dir+"/sub/"+name, text)
			args = append(args, "-f", filepath.Join(root, "deploy", dir)) // The folder is named twice.
		case 2:
			file(dir+"/"+name, text)
			link("deploy/"+dir, pick(r, "../"+dir, filepath.Join(root, dir)))
		case 3:
			file(dir+"/"+name, text)
			link(dir+"-link", dir)
			link("deploy/"+name, "../"+dir+"-link"+pick(r, "", "/"+name))
		case 4: // Kubernetes mounts a ConfigMap like this.
			file("deploy/.."+dir+"/"+name, text)
			link("deploy/"+name, ".."+dir+"/"+name)
		case 5:
			file(dir+"/"+name, text)
			args = append(args, "-f", filepath.Join(root, dir, name))
		}
	}
	return args
}
