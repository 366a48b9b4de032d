// Package network tests the OVN provider with real TCP and UDP traffic. Network namespaces stand in for VMs, and
// neither hcpd nor QEMU runs. Start reading at TestTraffic.
package network
