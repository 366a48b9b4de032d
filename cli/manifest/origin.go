package manifest

// Origin records where an export found a resource. A name alone would also match the copy that the same document has
// created in another region or project.
type Origin struct {
	Server  string `json:"server" minLength:"1" doc:"URL of the server"`
	Project string `json:"project,omitempty" doc:"ID of the project"`
	ID      string `json:"id,omitempty" doc:"ID of the resource"`
}
