// Package kind turns the typed definition of a resource kind into the untyped Kind that the rest of HCP works with.
// docs/how-to/add-a-kind.md shows how to write one. Start reading at Definition.
//
// # Fields
//
// A field is a string, an integer, a float64, a bool, a []string, a map[string]string, a struct or a slice of structs. Its name is
// lowercase words with underscores, and not one that Terraform reserves, such as provider; count becomes desired_count there.
// The status may end with a struct that has the tag json:"private", which is stored but never shown.
//
// # Tags
//
// A tag that is unknown or has no effect is an error. Every field, also a nested one, can have these:
//
//   - json and doc are required. A spec field without omitempty is required in a create.
//   - label is the field's name in forms and headings.
//   - enum, pattern, minimum, maxLength and so on are JSON Schema limits on API requests.
//
// The tag kind has a list of options:
//
//   - immutable: An update cannot change the field.
//   - column: Tables show the field.
//   - file: Its hcpctl flag also takes a file.
//   - comma_list: The string has items that are separated by commas. Its flag repeats, and manifests and Ansible take a list.
//     It lets a released string become a list; a new field is a []string.
//   - sticky: An update cannot always clear the field, as with a lock. Terraform keeps its value if the configuration omits it.
//   - default=VALUE: An optional string or integer has this value if it is omitted, empty or 0.
//   - secret: The string is stored sealed, and only steps and sensitive reads get it. A request, Admit or Prepare sets it.
//     In an update it is empty unless it changes, and Object.FormerSecrets has what it replaces until an update succeeds.
//   - write_only: Only Admit, Prepare and Verb.Change get the secret, and HCP stores only what they pass to Env.Keep.
//     Clients send it byte for byte and keep no copy. Definition.Compare tells them whether it has changed.
//   - once: If Admit, Prepare or Derive generates the secret, the first response has it. A derived one is not stored.
//   - protects: The bool deletion_protection prevents a delete.
//   - scopes_name: Names are unique only within the target of this required, immutable reference.
//   - or_address: This reference to a VM can be an IP address instead.
//   - money: The string is an exact amount, which tables round. A status can have it too.
//
// These tags relate a field to others:
//
//   - ref:"KIND" refers to a registered kind in the same project or of the operators, whose deletion it prevents.
//   - ref:"vm" does not prevent the VM's deletion and keeps the ID, so the kind must treat a missing VM as no reference.
//   - edge:"TYPE" is the reference's type in the graph. The default is belongs_to. With backs_up, it prevents no deletion.
//   - names:"KIND,FIELD" says that the text names a volume or a zone, and that Prepare puts its ID in that status field.
//     Clients compare that ID with what the name means now.
//   - follows:"FIELD,..." says that an update of these spec fields changes the status field. Terraform keeps every other
//     status field known in a plan.
//   - assigned_in:"FIELD" says that HCP chooses a value if the text is omitted, and puts it in that status field. An export
//     can pin that value.
//   - base64_of:"FIELD" says that this write-only field takes the place of that one if the value is not UTF-8.
//   - relative_to:"REF.FIELD" says that the text is a DNS name relative to the domain in that field of the referred resource.
package kind
