requires_ansible: ">=2.14.0"
action_groups:
  all:
    - independent_volume
    - placement_group
    - resource
    - resource_info
    - snapshot
    - vm
    - vm_info
    - volume
    - volume_attachment
