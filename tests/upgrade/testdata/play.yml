- name: Keep a VM
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Keep a stopped VM
      lotuscloud.hcp.vm:
        name: spare
        image: guest
        flavor: small
        networks: [lan]
        state: stopped
