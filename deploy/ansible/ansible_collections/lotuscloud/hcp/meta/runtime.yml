requires_ansible: ">=2.14.0"
action_groups:
  all:
    - placement_group
    - resource
    - resource_info
    - snapshot
    - vm
    - vm_info
    - volume
