package reference_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/reference"
)

func TestThePageHasEveryCallAndLeadsNowhereElse(t *testing.T) {
	doc, err := api.OpenAPI()
	if err != nil {
		t.Fatal(err)
	}
	page, err := reference.New(doc)
	if err != nil {
		t.Fatal(err)
	}
	html := string(page.HTML)
	ids := map[string]int{}
	for _, m := range regexp.MustCompile(` id="([^"]+)"`).FindAllStringSubmatch(html, -1) {
		ids[m[1]]++
	}
	for id, n := range ids {
		if n > 1 {
			t.Errorf("%d places are called %s", n, id)
		}
	}
	for _, m := range regexp.MustCompile(`(?:href|src)="([^"]*)"`).FindAllStringSubmatch(html, -1) {
		if anchor, isInside := strings.CutPrefix(m[1], "#"); m[1] != "openapi.json" && m[1] != "docs/" && (!isInside || ids[anchor] == 0) {
			t.Errorf("a link leads to %s", m[1])
		}
	}
	var tree struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	if err := json.Unmarshal(doc, &tree); err != nil {
		t.Fatal(err)
	}
	for path, item := range tree.Paths {
		for method, op := range item {
			if ids[op.OperationID] == 0 {
				t.Errorf("%s %s has no place", method, path)
			}
		}
	}
	if strings.Contains(html, "<script") || strings.Contains(html, " style=") || strings.Contains(html, "ZgotmplZ") {
		t.Error("the page has what its policy forbids")
	}
	want := `curl -H &#34;Authorization: Bearer $HCP_TOKEN&#34; -H &#34;Idempotency-Key: $(uuidgen)&#34; \
  --json &#39;{&#34;flavor&#34;:&#34;FLAVOR&#34;,&#34;image&#34;:&#34;IMAGE&#34;,&#34;name&#34;:&#34;NAME&#34;}&#39; \
  &#34;$HCP_SERVER/v1/projects/PROJECT/vms&#34;`
	if !strings.Contains(html, want) {
		t.Error("the example of a create is another")
	}
}
