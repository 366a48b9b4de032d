// Package services tests the managed services as a whole: hcpd, OVN, the RADOS Gateway, and the real agents and engines on
// machines made of namespaces. Each test checks a client's log of acknowledged commits. Start reading at startCloud.
package services
