// Package seed reads the first-boot data that HCP's drivers give a service VM. It is not a general reader of cloud-init's
// formats, and changes nothing. Start reading at Read.
package seed

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	disc     = "/dev/disk/by-label/cidata"
	maxBytes = 1 << 20
)

// Data is what a VM must know to reach hcpd.
type Data struct {
	protocol.Seed
	Management NIC
}

// Files are those of cloud-init.
type Files struct{ UserData, NetworkConfig []byte }

// Read reads the seed of a member.
func Read(ctx context.Context) (Data, error) {
	files, err := ReadFiles(ctx)
	if err != nil {
		return Data{}, err
	}
	return files.member()
}

// ReadFiles reads the NoCloud disc, or else vSphere's guestinfo.
func ReadFiles(ctx context.Context) (Files, error) {
	iso, noDisc := os.Open(disc)
	if noDisc == nil {
		defer func() { _ = iso.Close() }()
		return fromISO(iso)
	}
	if exec.CommandContext(ctx, "vmware-checkvm").Run() != nil {
		return Files{}, noDisc
	}
	return fromGuestinfo(func(key string) ([]byte, error) {
		return exec.CommandContext(ctx, "vmware-rpctool", "info-get "+key).Output()
	})
}

func fromISO(iso io.ReaderAt) (Files, error) {
	files, err := readISO(iso)
	if err != nil {
		return Files{}, fmt.Errorf("reading the NoCloud disc: %w", err)
	}
	return Files{files["user-data"], files["network-config"]}, nil
}

func fromGuestinfo(get func(key string) ([]byte, error)) (Files, error) {
	unpack := func(key string) ([]byte, error) {
		packed, err := get(key)
		if err != nil {
			return nil, err
		}
		plain, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(packed)))
		if err != nil {
			return nil, err
		}
		return io.ReadAll(io.LimitReader(plain, maxBytes))
	}
	userData, err := unpack("guestinfo.userdata")
	if err != nil {
		return Files{}, fmt.Errorf("reading guestinfo.userdata: %w", err)
	}
	var meta struct{ Network string }
	metaData, err := unpack("guestinfo.metadata")
	if err == nil {
		err = json.Unmarshal(metaData, &meta)
	}
	if err != nil {
		return Files{}, fmt.Errorf("reading guestinfo.metadata: %w", err)
	}
	return Files{userData, []byte(meta.Network)}, nil
}

func (f Files) member() (d Data, err error) {
	text, isOurs := bytes.CutPrefix(f.UserData, []byte(protocol.SeedPrefix))
	if !isOurs || json.Unmarshal(text, &d.Seed) != nil || len(d.Endpoints) == 0 {
		return Data{}, errors.New("the user data is not that of a member; this image works only in VMs that a managed service creates")
	}
	d.Management, err = firstNIC(f.NetworkConfig)
	return d, err
}
