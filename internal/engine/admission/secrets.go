package admission

import (
	"encoding/json"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// withSecrets adds fields to the resource in a response. The response has been stored without them, so a replay does not have them.
func withSecrets(answer hcp.Answer, secrets map[string]string) (hcp.Answer, error) {
	if len(secrets) == 0 {
		return answer, nil
	}
	var body map[string]json.RawMessage
	if err := json.Unmarshal(answer.Body, &body); err != nil {
		return answer, err
	}
	if answer.Status == http.StatusAccepted {
		inner, err := withSecrets(hcp.Answer{Body: body["resource"]}, secrets)
		if err != nil {
			return answer, err
		}
		body["resource"] = inner.Body
	} else {
		for field, value := range secrets {
			body[field], _ = json.Marshal(value) // A string always encodes.
		}
	}
	answer.Body, _ = json.Marshal(body) // Its values were just decoded.
	return answer, nil
}
