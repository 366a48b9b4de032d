package vsphere

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/nocloud"
)

// seedMost is how long one value may be: what is longer never reaches the guest, and
// nobody says so.
const seedMost = 64 << 10

// seedOf is the first-boot data as cloud-init's datasource for VMware reads it. It takes the
// user data out of the configuration again once it has read them.
func seedOf(spec drivers.Spec) (map[string]string, error) {
	keys := []string{}
	for _, k := range spec.SSHKeys {
		keys = append(keys, strings.TrimSpace(k))
	}
	meta, err := json.Marshal(map[string]any{"instance-id": string(spec.VM), "local-hostname": spec.Hostname, "redact": []string{"userdata"},
		"public-keys-data": strings.Join(keys, "\n"), // cloudbase-init reads no other key, and cloud-init reads this one first.
		"network":          string(nocloud.NetworkConfig(spec))})
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeInternal, "seed", "the cloud-init data could not be generated").WithCause(err)
	}
	user := spec.UserData
	if len(user) == 0 {
		user = []byte("#cloud-config\n")
	}
	sum := sha256.New()
	seed := map[string]string{}
	for name, content := range map[string][]byte{"metadata": meta, "userdata": user} {
		packed := pack(content)
		if len(packed) > seedMost {
			return nil, hcp.Errorf(hcp.CodeInvalidRequest, "user_data_too_large", "the user data exceeds this cluster's limit of 64 KiB after compression")
		}
		seed["guestinfo."+name], seed["guestinfo."+name+".encoding"] = packed, "gzip+base64"
	}
	for _, part := range [][]byte{meta, {0}, user} {
		sum.Write(part)
	}
	seed[seedKey] = hex.EncodeToString(sum.Sum(nil))
	return seed, nil
}

func pack(content []byte) string {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // the level is a good one
	_, _ = z.Write(content)                               // a buffer takes everything
	_ = z.Close()
	return base64.StdEncoding.EncodeToString(b.Bytes())
}

// isTemplateData reports whether an advanced setting can hold a template's user data or
// password. The keys are not case-sensitive.
func isTemplateData(key string) bool {
	key = strings.ToLower(key)
	return strings.HasPrefix(key, "guestinfo.") || strings.HasPrefix(key, "remotedisplay.vnc.")
}

// seedChange are the keys to write, and those of the template to remove. None when the
// machine has the same data already: its guest may have read and redacted them.
func seedChange(m *machine, spec drivers.Spec) (list []types.BaseOptionValue, err error) {
	seed, err := seedOf(spec)
	if err != nil || m.key(seedKey) == seed[seedKey] {
		return nil, err
	}
	for _, o := range m.Config.ExtraConfig {
		if v := o.GetOptionValue(); v != nil && isTemplateData(v.Key) && seed[strings.ToLower(v.Key)] == "" {
			list = append(list, &types.OptionValue{Key: v.Key, Value: ""}) // an empty value removes the key
		}
	}
	for key, value := range seed {
		list = append(list, &types.OptionValue{Key: key, Value: value})
	}
	slices.SortFunc(list, func(a, b types.BaseOptionValue) int {
		return strings.Compare(a.GetOptionValue().Key, b.GetOptionValue().Key)
	})
	return list, nil
}
