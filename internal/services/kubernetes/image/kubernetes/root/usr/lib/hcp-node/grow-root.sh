#!/bin/sh
# Grows the only partition of the boot disk, and its mounted ext4.
set -eu
partition=$(findmnt --noheadings --output SOURCE /)
disk=${partition%1}
echo ,+ | sfdisk --quiet --lock --no-reread --no-tell-kernel --partno 1 "$disk"
partx --update "$disk"
resize2fs "$partition"
