// Package inventory lets an inventory scan skip the VMs that have not changed.
//
// A VM is settled if a scan has compared its row with the hypervisor and found nothing to do, now or later. It stays
// settled until its row or its observation changes. Start reading at Index.
package inventory
