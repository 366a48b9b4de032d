# Takes a VM out of the failover cluster. The VM stays on its host, and keeps its power state.
$vm = Get-TargetVM
if ([int]$vm.State -ne $P.state) { throw 'hcp:changed' }
FailoverClusters\Remove-ClusterGroup -VMId $vm.Id -RemoveResources -Force
@{}
