package imagereplica

import "github.com/lotuscloud/hcp/domain/hcp"

// File is the whole file of an image. It never changes, so its name identifies its content.
type File struct {
	Image  hcp.ImageID `json:"image"`
	Name   string      `json:"name"` // in images.dir
	SHA256 string      `json:"sha256"`
	Size   int64       `json:"size"`
}

// FileOf describes the file of an image whose file is whole.
func FileOf(i hcp.Image) File {
	file := File{Image: i.ID, Name: string(i.ID), SHA256: i.SHA256, Size: i.File.Size}
	if i.File.SHA256 != "" {
		file.Name += "." + i.File.SHA256 + "." + string(i.File.Format)
		file.SHA256 = i.File.SHA256
	}
	return file
}
