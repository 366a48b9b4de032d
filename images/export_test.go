package images

// Fail lets a test end an import late, as a node does that has stalled since it read the record.
var Fail = (*Keeper).fail

// CheckDisk lets a test supply a probe that hangs.
var CheckDisk = (*Keeper).checkDisk
