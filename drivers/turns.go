package drivers

import "github.com/lotuscloud/hcp/internal/platform/turns"

// Turns lets one call at a time through for each key, such as the id of a VM.
type Turns = turns.Turns
