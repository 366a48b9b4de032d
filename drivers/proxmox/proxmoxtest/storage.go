package proxmoxtest

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"path"
	"slices"
	"strings"
)

func (c *call) visibleStorages() (list []*storage) {
	for _, name := range slices.Sorted(maps.Keys(c.storages)) {
		if c.mayAny("/storage/"+name, "Datastore.Audit", "Datastore.AllocateSpace") {
			list = append(list, c.storages[name])
		}
	}
	return list
}

// room is the size of a storage on a node, in bytes.
func (s *Server) room(st *storage, node string) int64 {
	if st.kind == "lvmthin" {
		return s.nodes[node].diskGiB * gib
	}
	return st.diskGiB * gib
}

func (s *Server) used(st *storage, node string) (sum int64) {
	for _, v := range s.volumes {
		if v.storage == st.name && (st.isShared || v.node == node) {
			sum += v.bytes
		}
	}
	return sum
}

func listStorages(c *call) (any, error) {
	if err := c.only("content", "enabled", "storage", "target"); err != nil {
		return nil, err
	}
	list := []map[string]any{}
	for _, st := range c.visibleStorages() {
		if st.hangs && !c.held(nil) {
			return nil, errCut
		}
		if want := c.args["storage"]; want != "" && want != st.name {
			continue
		}
		kinds := strings.Split(st.content, ",")
		if want := splitList(c.args["content"]); len(want) > 0 && !slices.ContainsFunc(want, func(w string) bool { return slices.Contains(kinds, w) }) {
			continue
		}
		list = append(list, c.storageStats(st))
	}
	return list, nil
}

func (c *call) storageStats(st *storage) map[string]any {
	total, used := c.room(st, c.node()), c.used(st, c.node())
	isEnabled := st.isOn(c.node()) // A storage of other nodes is listed even with enabled=1.
	isActive := isEnabled && !st.offline[c.node()]
	if !isActive {
		total, used = 0, 0
	}
	return map[string]any{"storage": st.name, "type": st.kind, "content": st.content, "shared": bit(st.isShared),
		"active": bit(isActive), "enabled": bit(isEnabled),
		"total": total, "used": used, "avail": max(total-used, 0), "used_fraction": float64(used) / float64(max(total, 1))}
}

func (c *call) theStorage() (*storage, error) {
	st := c.storages[c.args["storage"]]
	if st == nil {
		return nil, died("storage '%s' does not exist", c.args["storage"])
	}
	if st.hangs && !c.held(nil) {
		return nil, errCut
	}
	// Thick LVM activates without its volume group, and then lists no volumes.
	isListing := c.verb == "GET" && strings.HasSuffix(c.path, "/content")
	if strings.HasSuffix(c.path, "/status") || isListing && st.kind == "lvm" && st.isOn(c.node()) {
		return st, nil
	}
	return st, st.activate(c.node())
}

func storageStatus(c *call) (any, error) {
	for _, other := range c.storages { // storage_info activates every storage of the node.
		if other.hangs && !c.held(nil) {
			return nil, errCut
		}
	}
	st, err := c.theStorage()
	if err != nil {
		return nil, err
	}
	a := c.storageStats(st)
	delete(a, "storage")
	delete(a, "used_fraction")
	return a, nil
}

func listContent(c *call) (any, error) {
	if err := c.only("content", "vmid"); err != nil {
		return nil, err
	}
	st, err := c.theStorage()
	if err != nil {
		return nil, err
	}
	list := []map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(c.volumes)) {
		v := c.volumes[key]
		if v.storage != st.name || st.offline[c.node()] || !st.isShared && v.node != c.node() || c.args["content"] != "" && c.args["content"] != v.content ||
			c.args["vmid"] != "" && number(c.args["vmid"]) != v.vmid {
			continue
		}
		if v.vmid != 0 && !c.mayAny("/storage/"+st.name, "Datastore.Allocate") && !c.mayAny("/vms/"+itoa(v.vmid), "VM.Config.Disk", "VM.Backup") {
			continue
		}
		entry := map[string]any{"volid": v.id(), "content": v.content, "format": v.format, "size": v.bytes, "used": v.bytes / 8, "ctime": v.made.Unix()}
		if st.kind == "lvm" && v.format == "qcow2" && (c.machines[v.vmid] == nil || !c.machines[v.vmid].isRunning) {
			delete(entry, "size")
			entry["approximate-size"] = approximateSize(v.bytes)
		}
		if v.vmid != 0 {
			entry["vmid"] = v.vmid
		}
		if v.parent != "" {
			entry["parent"] = "../" + v.parent
		}
		list = append(list, entry)
	}
	return list, nil
}

// theVolume takes both forms of a volume's name in a path: with its storage and without.
func (c *call) theVolume() (*volume, error) {
	if _, err := c.theStorage(); err != nil {
		return nil, err
	}
	volid := c.args["volume"]
	if !strings.Contains(volid, ":") {
		volid = c.args["storage"] + ":" + volid
	}
	if v := c.volume(volid, c.node()); v != nil {
		return v, nil
	}
	return nil, died("volume '%s' does not exist", volid)
}

func volumeInfo(c *call) (any, error) {
	v, err := c.theVolume()
	if err != nil {
		return nil, err
	}
	return map[string]any{"path": c.pathOf(v), "size": v.bytes, "used": v.bytes / 8, "format": v.format}, nil
}

// deleteVolume removes a file at once, or in a task when that takes too long.
func deleteVolume(c *call) (any, error) {
	if err := c.only("delay"); err != nil {
		return nil, err
	}
	v, err := c.theVolume()
	if err != nil {
		return nil, err
	}
	if err := c.may("/storage/"+v.storage, "Datastore.Allocate"); err != nil {
		return nil, err
	}
	if name := c.linked(v); name != "" {
		return nil, died("base volume '%s' is still in use by linked cloned", v.name)
	}
	if c.args["delay"] != "" { // the task ends within that time
		c.dropVolume(v)
		return nil, nil
	}
	id := v.storage
	if v.vmid != 0 {
		id = itoa(v.vmid) + "@" + id
	}
	return c.fork("imgdel", id, v.vmid, func(*task) error {
		return c.withStorage(v.storage, func() error {
			c.dropVolume(v)
			return nil
		})
	})
}

// allocate makes an empty disk that no machine has yet. It answers with its name.
func allocate(c *call) (any, error) {
	if err := c.only("filename", "vmid", "size", "format"); err != nil {
		return nil, err
	}
	st, err := c.theStorage()
	if err != nil {
		return nil, err
	}
	name, format := c.args["filename"], c.args["format"]
	ext := strings.TrimPrefix(path.Ext(name), ".")
	if slices.Contains([]string{"raw", "qcow2", "vmdk"}, ext) {
		if format != "" && format != ext {
			return nil, invalid("format", "different storage formats ("+format+" != "+ext+")")
		}
		format = ext
	} else {
		ext = "raw"
	}
	size := c.args["size"]
	if strings.Trim(size, "0123456789") == "" {
		size += "K"
	}
	v := &volume{storage: st.name, node: c.node(), name: name, content: "images", format: cmp.Or(format, "raw"), bytes: parseSize(size), vmid: c.vmid(), made: c.now()}
	if st.isShared {
		v.node = ""
	}
	switch {
	case !strings.Contains(st.content, "images"):
		return nil, died("storage '%s' does not support vm images", st.name)
	case !st.isFileBased() && st.kind != "lvm" && v.format != "raw":
		return nil, died("unsupported format '%s'", v.format)
	case st.checkName(name) != nil:
		return nil, st.checkName(name)
	case !st.isFileBased() && !strings.HasPrefix(name, "vm-"+c.args["vmid"]+"-"):
		return nil, died("illegal name '%s' - should be 'vm-%s-*'", name, c.args["vmid"])
	case st.isFileBased():
		if v.format != ext {
			return nil, died("illegal name '%s' - wrong extension for format ('%s != '%s')", name, ext, v.format)
		}
		v.name = c.args["vmid"] + "/" + name
	}
	return v.id(), c.withStorage(st.name, func() error {
		if c.volumes[v.key()] != nil {
			return died("disk image '/mnt/pve/%s/images/%s' already exists", st.name, v.name)
		}
		c.keep(v)
		return nil
	})
}

// uploaded is the file of a multipart request, already counted.
type uploaded struct {
	bytes int64
	sums  map[string]string
	data  diskData
}

func hashes() map[string]hash.Hash {
	return map[string]hash.Hash{"md5": md5.New(), "sha1": sha1.New(), "sha224": sha256.New224(), "sha256": sha256.New(), "sha384": sha512.New384(), "sha512": sha512.New()}
}

// readUpload reads the parts in their order: what stands behind the file is not
// seen, as the file is where reading ends.
func (c *call) readUpload(boundary string) error {
	r := multipart.NewReader(c.r.Body, boundary)
	for {
		part, err := r.NextPart()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return &answered{status: 400, text: "bad request"}
		}
		if part.FormName() != "filename" {
			value, err := io.ReadAll(io.LimitReader(part, 4096))
			if err != nil {
				return &answered{status: 400, text: "bad request"}
			}
			c.args[part.FormName()] = string(value)
			continue
		}
		sums := hashes()
		var all []io.Writer
		for _, h := range sums {
			all = append(all, h)
		}
		c.file = &uploaded{sums: map[string]string{}}
		if c.file.bytes, c.file.data, err = c.receive(io.TeeReader(part, io.MultiWriter(all...))); err != nil {
			return errCut
		}
		for name, h := range sums {
			c.file.sums[name] = hex.EncodeToString(h.Sum(nil))
		}
		c.args["filename"] = path.Base(part.FileName())
		if _, err := io.Copy(io.Discard, c.r.Body); err != nil {
			return errCut
		}
		return nil
	}
}

// upload files what came under its name; its task has no id.
func upload(c *call) (any, error) {
	if err := c.only("content", "filename", "checksum", "checksum-algorithm"); err != nil {
		return nil, err
	}
	if c.file == nil {
		return nil, invalid("filename", "property is missing and it is not optional")
	}
	st, err := c.storeFor(c.args["content"], c.args["filename"])
	if err != nil {
		return nil, err
	}
	file := c.file
	return c.fork("imgcopy", "", 0, func(t *task) error {
		if want := c.args["checksum"]; want != "" && !strings.EqualFold(want, file.sums[c.args["checksum-algorithm"]]) {
			return died("checksum mismatch: got '%s' != expect '%s'", file.sums[c.args["checksum-algorithm"]], want)
		}
		if err := c.toil(t); err != nil {
			return err
		}
		c.addFile(c.node(), st, c.args["content"], c.args["filename"], file.bytes, file.sums["sha256"]).data = file.data
		return nil
	})
}

func (c *call) storeFor(content, name string) (*storage, error) {
	st, err := c.theStorage()
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains(strings.Split(st.content, ","), content):
		return nil, died("storage '%s' does not support '%s' content", st.name, content)
	case content == "iso" && !strings.HasSuffix(strings.ToLower(name), ".iso") && !strings.HasSuffix(strings.ToLower(name), ".img"):
		return nil, invalid("filename", "wrong file extension")
	case content == "import" && !slices.Contains([]string{".qcow2", ".raw", ".vmdk", ".ova"}, strings.ToLower(path.Ext(name))):
		return nil, invalid("filename", "invalid filename or wrong extension")
	}
	return st, nil
}

func (s *Server) addFile(node string, st *storage, content, name string, bytes int64, sum string) *volume {
	v := &volume{storage: st.name, node: node, name: content + "/" + name, content: content,
		format: strings.TrimPrefix(path.Ext(name), "."), bytes: bytes, made: s.now(), sum: sum}
	if st.isShared {
		v.node = ""
	}
	if old := s.volumes[v.key()]; old != nil {
		s.dropVolume(old)
	}
	s.keep(v)
	return v
}

// downloadURL fetches a file itself, and checks it. The id of its task is its name.
func downloadURL(c *call) (any, error) {
	if err := c.only("content", "filename", "url", "checksum", "checksum-algorithm", "verify-certificates"); err != nil {
		return nil, err
	}
	st, err := c.storeFor(c.args["content"], c.args["filename"])
	if err != nil {
		return nil, err
	}
	return c.fork("download", c.args["filename"], 0, func(t *task) error {
		algorithm := cmp.Or(c.args["checksum-algorithm"], "sha256")
		c.mu.Unlock()
		bytes, sum, err := fetch(c.args["url"], hashes()[algorithm])
		c.mu.Lock()
		if err != nil {
			return died("download failed: %v", err)
		}
		if want := c.args["checksum"]; want != "" && !strings.EqualFold(want, sum) {
			return died("checksum mismatch: got '%s' != expect '%s'", sum, want)
		}
		c.addFile(c.node(), st, c.args["content"], c.args["filename"], bytes, sum)
		return nil
	})
}

func fetch(url string, sum hash.Hash) (int64, string, error) {
	res, err := http.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return 0, "", errors.New(res.Status)
	}
	n, err := io.Copy(sum, res.Body)
	return n, hex.EncodeToString(sum.Sum(nil)), err
}
