package wiretest

import (
	"testing"
	"time"
)

type before struct {
	ID      string        `json:"id"`
	Timeout time.Duration `json:"timeout,omitempty"`
	Tags    []string      `json:"tags"`
	Of      *before       `json:"of,omitempty"`
}

func TestALostFieldIsNamed(t *testing.T) {
	old := []byte(`{"id":"a","timeout":3000000000,"tags":["x"],"of":{"id":"b","tags":null}}`)
	if lost := Lost(old, before{}); len(lost) > 0 {
		t.Errorf("the same type loses %q", lost)
	}
	for name, now := range map[string]any{
		"more": struct {
			before
			More string `json:"more"`
		}{},
	} {
		if lost := Lost(old, now); len(lost) > 0 {
			t.Errorf("%s: a type with more fields loses %q", name, lost)
		}
	}
	for name, now := range map[string]any{
		"renamed": struct {
			ID      string        `json:"name"`
			Timeout time.Duration `json:"timeout"`
			Tags    []string      `json:"tags"`
			Of      *before       `json:"of"`
		}{},
		"another type": struct {
			ID      string   `json:"id"`
			Timeout string   `json:"timeout"`
			Tags    []string `json:"tags"`
			Of      *before  `json:"of"`
		}{},
		"less inside": struct {
			before
			Of struct {
				ID int `json:"-"`
			} `json:"of"`
		}{},
	} {
		if lost := Lost(old, now); len(lost) != 1 {
			t.Errorf("%s: lost %q, want one field", name, lost)
		}
	}
}
