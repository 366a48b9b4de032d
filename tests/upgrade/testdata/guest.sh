#!/bin/sh
# User data that puts a random file on the guest's volume once. Port 80 answers with the ID of this boot and the file's checksum.
(
  until [ -b /dev/vdb ]; do sleep 1; done
  mount -t ext2 /dev/vdb /mnt || { mke2fs /dev/vdb 16384 && mount -t ext2 /dev/vdb /mnt; }
  [ -f /mnt/file ] || dd if=/dev/urandom of=/mnt/file bs=1024 count=1024
  { cat /proc/sys/kernel/random/boot_id && sha256sum </mnt/file; } >/run/answer
  umount /mnt && sync && nc -ll -p 80 -e cat /run/answer
) </dev/null >/dev/null 2>&1 &
