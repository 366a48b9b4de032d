package fastjson

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Queries search stored JSON for text that an earlier release encoded, so the bytes must be the same.
func TestResultsAreThoseOfEncodingJSON(t *testing.T) {
	const text = "<a & b>\u2028\x00\b\t\"\\ é"
	at := time.Date(2026, 1, 2, 3, 4, 5, 600, time.UTC)
	vm := hcp.VM{Description: text, Labels: map[string]string{"z": "", "a": text}, UserData: []byte{0, 255}, SSHKeys: []string{}, CreatedAt: at}
	for _, v := range []any{&vm, &hcp.VM{}, &hcp.Job{Params: hcp.JobParams{StopTimeout: time.Minute}, Steps: []hcp.Step{{StartedAt: at}}},
		&hcp.Event{Data: hcp.EventData{Labels: &map[string]string{}}}, &hcp.Command{}, &hcp.Answer{Body: []byte(`{"a": "<"}`)},
		&hcp.Answer{Fault: hcp.NotFound("VM").WithDetail("n", 1e21).Wire()}} {
		want, _ := json.Marshal(v)
		if got, err := Marshal(v); err != nil || string(got) != string(want) {
			t.Errorf("got %s, %v\nwant %s", got, err, want)
		}
		fast, slow := reflect.New(reflect.TypeOf(v)).Interface(), reflect.New(reflect.TypeOf(v)).Interface()
		if Unmarshal(want, fast) != nil || json.Unmarshal(want, slow) != nil || !reflect.DeepEqual(fast, slow) {
			t.Errorf("%s is decoded differently", want)
		}
	}
}
