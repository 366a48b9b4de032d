package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A long list that the release before had carried came compressed, which it cannot read.
func TestI10_AnAnswerThatFitsIsPlainJSON(t *testing.T) {
	var a hcp.Answer
	body := `"` + strings.Repeat("a", 500<<10) + `"`
	if err := json.Unmarshal(pack(hcp.Answer{Body: []byte(body)}), &a); err != nil || string(a.Body) != body {
		t.Errorf("%d bytes came: %v", len(a.Body), err)
	}
}
