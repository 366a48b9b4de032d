// Package enginetest tests the MongoDB role on the image's real server, without hcpd, and checks what MongoDB's driver
// sees. Only tests may import it, and they need root. Start reading at members_test.go.
package enginetest
