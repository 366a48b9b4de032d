<domain type="qemu">
  <name>web-4e5f6071</name>
  <uuid>0193a5b2-c4d8-7e0f-9a1b-2c3d4e5f6071</uuid>
  <title>web</title>
  <description>made by HCP; change it through HCP</description>
  <metadata><hcp:vm xmlns:hcp="urn:lotuscloud:hcp:1" id="vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071" project="prj_&lt;&amp;&#34;&gt;" name="web-4e5f6071"/></metadata>
  <memory unit="MiB">512</memory>
  <vcpu>2</vcpu>
  <os>
    <type arch="x86_64" machine="pc">hvm</type>
    <boot dev="hd"></boot>
  </os>
  <features>
    <acpi></acpi>
    <apic></apic>
  </features>
  <clock offset="utc"></clock>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>restart</on_crash>
  <devices>
    <disk type="file" device="disk">
      <driver name="qemu" type="qcow2" discard="unmap"></driver>
      <source file="/pool/disk.qcow2"></source>
      <target dev="vda" bus="virtio"></target>
      <serial>root-4e5f6071</serial>
    </disk>
    <disk type="file" device="cdrom">
      <driver name="qemu" type="raw"></driver>
      <source file="/pool/seed.iso"></source>
      <target dev="hda" bus="ide"></target>
      <readonly></readonly>
    </disk>
    <interface type="network">
      <mac address="52:54:00:bc:6b:ec"></mac>
      <source network="default"></source>
      <model type="virtio"></model>
    </interface>
    <interface type="network">
      <mac address="52:54:00:b3:54:95"></mac>
      <source network="lab"></source>
      <model type="virtio"></model>
    </interface>
    <serial type="pty">
      <target></target>
      <log file="/var/log/libvirt/qemu/web-4e5f6071-serial.log" append="on"></log>
    </serial>
    <console type="pty">
      <target type="serial"></target>
    </console>
    <channel type="unix">
      <target type="virtio" name="org.qemu.guest_agent.0"></target>
    </channel>
    <graphics type="vnc" port="-1" autoport="yes" passwd="PASSWORD" passwdValidTo="1970-01-01T00:00:01" listen="127.0.0.1"></graphics>
    <video>
      <model type="vga"></model>
    </video>
    <memballoon model="virtio">
      <stats period="10"></stats>
    </memballoon>
    <rng model="virtio">
      <backend model="random">/dev/urandom</backend>
    </rng>
    <panic model="isa"></panic>
  </devices>
</domain>
