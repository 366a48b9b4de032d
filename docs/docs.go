// Package docs has the files of the manual, which hcpd serves below /docs/.
package docs

import "embed"

// Files has the pages and their images, at the paths that they have in this folder.
//
//go:embed *.md ansible cli how-to images operators reference terraform users
var Files embed.FS
