# Reads the security settings of the VM, and which devices and folders of the host it uses.
function Get-Setting([string]$Class) {
    Get-Msvm -Class $Class -Filter "InstanceID LIKE 'Microsoft:$([guid]$P.id)%'"
}

$vm = Get-TargetVM
$hardware = @{
    secureBoot    = $vm.Generation -eq 2 -and [string](Hyper-V\Get-VMFirmware -VM $vm).SecureBoot -eq 'On'
    pciDevices    = @(Get-Setting -Class 'Msvm_PciExpressSettingData').Count
    gpuPartitions = @(Get-Setting -Class 'Msvm_GpuPartitionSettingData').Count
    fcPorts       = @(Get-Setting -Class 'Msvm_SyntheticFcPortSettingData').Count
    folders       = @([string]$vm.ConfigurationLocation, [string]$vm.SnapshotFileLocation, [string]$vm.SmartPagingFilePath)
}
foreach ($security in @(Get-Setting -Class 'Msvm_SecuritySettingData')) {
    $hardware.tpm = [bool]$security.TpmEnabled
    $hardware.shielded = [bool]$security.ShieldingRequested
}
$hardware
