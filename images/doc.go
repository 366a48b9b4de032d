// Package images keeps the files of images on the node that took them and on a second one,
// and brings them to the clusters that shall have them. It may not speak to a hypervisor itself: who
// governs the cluster takes the bytes. What it knows stands in the image's record, so
// that it goes on after a restart, and every other node can tell how far it is.
//
// Start reading at Keeper; the life of a copy is in the domain (hcp.Image).
package images
