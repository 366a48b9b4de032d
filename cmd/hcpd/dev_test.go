package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
)

// N11: nothing said that the zone and images of --dev are simulated, so a VM created from
// "debian-12" looked like a real one.
func TestN11_TheDevZoneAndItsImagesAreMarkedAsSimulated(t *testing.T) {
	ready, _ := start(t, filepath.Join(t.TempDir(), "new"), "--dev")
	c, err := client.New(ready.URL, ready.Token)
	if err != nil {
		t.Fatal(err)
	}
	project := c.Project(ready.Project)
	zone, err := project.GetZone(t.Context(), "local")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(zone.PlaceLabels["simulated"], []string{"true"}) {
		t.Errorf("zone local has the labels %v, want simulated=true", zone.PlaceLabels)
	}

	var greeting strings.Builder
	greetDev(&greeting, ready)
	for _, want := range []string{
		`Zone "local" is simulated, and so are its images (debian-12, tiny, tiny-uefi, ubuntu-24.04)`,
		"export HCP_SERVER=" + ready.URL + " HCP_PROJECT=demo HCP_TOKEN=" + ready.Token + "\n",
		"export HCP_SERVER=" + ready.URL + " HCP_TOKEN=" + ready.OpsToken + "\n",
		"export HCP_SIM=" + ready.SimURL + "\n",
	} {
		if !strings.Contains(greeting.String(), want) {
			t.Errorf("the greeting lacks %q:\n%s", want, &greeting)
		}
	}
}
