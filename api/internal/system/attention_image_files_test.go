package system

import (
	"fmt"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestImageFileWarnings(t *testing.T) {
	members := []persistence.Member{{Node: "a1", Zone: "a"}, {Node: "a2", Zone: "a"}, {Node: "b1", Zone: "b"}, {Node: "x", Gone: true}}
	full := map[string]string{"b1": "the disk is full"}
	const single = "image_file_not_replicated: the file of image alma@9 is only on node a1: "
	for _, c := range []struct {
		file    hcp.ImageFile
		members []persistence.Member
		isHeld  bool
		want    string
	}{
		{file: hcp.ImageFile{Node: "a1", Replicas: []string{"b1"}}},
		{file: hcp.ImageFile{Node: "a1", ExpiresAt: time.Unix(1, 0)}},
		{file: hcp.ImageFile{Node: "a1"}, members: members[:1]},
		{file: hcp.ImageFile{Node: "a1"}, want: single + "another node has yet to finish its copy"},
		{file: hcp.ImageFile{Node: "a1"}, isHeld: true, want: single + "the data format image-replicas is not enabled yet"},
		{file: hcp.ImageFile{Node: "a1", NodeErrors: full}, want: single + "on node b1, the disk is full"},
		{file: hcp.ImageFile{Node: "x", Replicas: []string{"a1"}}, want: single + "node x is down"},
		{file: hcp.ImageFile{Node: "x"}, want: "image_file_unavailable: the file of image alma@9 is on no running node: node x is down"},
		{
			file: hcp.ImageFile{Node: "a1", Replicas: []string{"a2"}, NodeErrors: full},
			want: "image_file_in_one_zone: the file of image alma@9 has all its copies in one zone: on node b1, the disk is full",
		},
	} {
		sys := system{members: members}
		if c.members != nil {
			sys.members = c.members
		}
		if !c.isHeld {
			sys.installation.Formats = map[hcp.Format]time.Time{hcp.FormatImageReplicas: time.Unix(1, 0)}
		}
		image, got := hcp.Image{Name: "alma", Version: "9", File: &c.file}, ""
		for _, a := range sys.imageFileWarnings([]hcp.Image{image}) {
			got += fmt.Sprintf("%s: %s", a.Reason, a.Message)
		}
		if got != c.want {
			t.Errorf("%+v:\n got %s\nwant %s", c.file, got, c.want)
		}
		if two := sys.imageFileWarnings([]hcp.Image{image, image}); c.want != "" && (len(two) != 1 || two[0].Count != 2) {
			t.Errorf("two images with one cause: %+v", two)
		}
	}
}
