package seed

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/nocloud"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func memberSpec(management hcp.NIC) drivers.Spec {
	management.MAC = "02:00:00:00:00:0A"
	return drivers.Spec{
		UserData: []byte(protocol.SeedPrefix + `{"endpoints": ["192.0.2.1:8443"], "member": "m1"}`),
		NICs:     []hcp.NIC{management, {MAC: "02:00:00:00:00:0b", Address: "10.0.0.11/24", Gateway: "10.0.0.1"}},
	}
}

func isoOf(t *testing.T, spec drivers.Spec) []byte {
	iso, err := nocloud.ISO(spec)
	if err != nil {
		t.Fatal(err)
	}
	return iso
}

func guestinfoOf(spec drivers.Spec) func(string) ([]byte, error) {
	return func(key string) ([]byte, error) {
		meta, _ := json.Marshal(map[string]string{"network": string(nocloud.NetworkConfig(spec))})
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(map[string][]byte{"guestinfo.userdata": spec.UserData, "guestinfo.metadata": meta}[key])
		err = errors.Join(err, w.Close())
		return []byte(base64.StdEncoding.EncodeToString(packed.Bytes()) + "\n"), err
	}
}

func asMember(files Files, err error) (Data, error) {
	if err != nil {
		return Data{}, err
	}
	return files.member()
}

func TestAnOnlyNICWithoutAnAddressUsesDHCP(t *testing.T) {
	nic, err := Files{NetworkConfig: nocloud.NetworkConfig(drivers.Spec{NICs: []hcp.NIC{{}}})}.OnlyNIC()
	if got := nic.Networkd(); err != nil || !strings.Contains(got, "Name=eth0") || !strings.Contains(got, "DHCP=ipv4") {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestBothFormsConfigureOnlyTheFirstNIC(t *testing.T) {
	for want, nic := range map[string]hcp.NIC{
		"DHCP=ipv4": {},
		"Address=2001:db8::5/64 Gateway=2001:db8::1": {Address: "2001:db8::5/64", Gateway: "2001:db8::1"},
		"Address=192.0.2.5/24 Gateway=192.0.2.1 DNS=192.0.2.2 [Link] MTUBytes=9000": {
			Address: "192.0.2.5/24", Gateway: "192.0.2.1", DNS: []string{"192.0.2.2"}, MTU: 9000,
		},
	} {
		data, err := asMember(fromISO(bytes.NewReader(isoOf(t, memberSpec(nic)))))
		if err != nil || data.Member != "m1" {
			t.Fatalf("got %+v, %v", data, err)
		}
		want = "[Match] MACAddress=02:00:00:00:00:0a [Network] IPv6AcceptRA=false " + want + " [DHCPv4]"
		if got := strings.ReplaceAll(data.Management.Networkd(), "\n", " "); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
		if other, err := asMember(fromGuestinfo(guestinfoOf(memberSpec(nic)))); err != nil || !reflect.DeepEqual(other, data) {
			t.Errorf("guestinfo gives %+v, %v", other, err)
		}
	}
}

func TestOtherDiscsAreRefused(t *testing.T) {
	member := memberSpec(hcp.NIC{})
	iso := isoOf(t, member)
	for want, content := range map[string][]byte{
		"not that of a member": isoOf(t, drivers.Spec{}),
		"MAC address":          isoOf(t, drivers.Spec{UserData: member.UserData}),
		"EOF":                  iso[:len(iso)-sector],
		"not an ISO":           bytes.Repeat([]byte{0xff}, len(iso)),
	} {
		if _, err := asMember(fromISO(bytes.NewReader(content))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
