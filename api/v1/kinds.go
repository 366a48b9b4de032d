package v1

import (
	_ "embed"
	"encoding/json"
)

//go:embed kinds.json
var kindsJSON []byte

// Kinds returns the registered kinds of this release, each after those that it refers to. GET /v1/kinds lists a server's.
func Kinds() (kinds []Kind) {
	_ = json.Unmarshal(kindsJSON, &kinds) // make gen writes the file from this type.
	return kinds
}
