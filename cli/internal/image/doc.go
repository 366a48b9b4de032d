// Package image has the commands that register, import and distribute images, and vm capture.
package image
