# Creates two web servers, and then uses them through the dynamic inventory. See docs/users/ansible.md.
#
#   ansible-playbook -i demo.hcp.yml site.yml -e public_key_file=~/.ssh/id_ed25519.pub
- name: Provision the web servers
  hosts: localhost
  gather_facts: false
  vars:
    image: tiny
    flavor: small
  module_defaults:
    group/lotuscloud.hcp.all:
      api_retries: 10
  tasks:
    - name: Store the SSH key
      lotuscloud.hcp.resource:
        kind: ssh-key
        name: deploy
        fields:
          public_key: "{{ lookup('file', public_key_file) }}"

    - name: Keep the servers on different hosts
      lotuscloud.hcp.placement_group:
        name: web
        rule: anti_affinity

    - name: Create the servers
      lotuscloud.hcp.vm:
        name: "{{ item }}"
        image: "{{ image }}"
        flavor: "{{ flavor }}"
        placement_group: web
        ssh_keys: [deploy]
        labels: {app: example, tier: web}
        state: running
        wait_for_ip: true
      loop: [web-1, web-2]

    - name: Add a volume for uploads
      lotuscloud.hcp.volume:
        vm: web-1
        name: uploads
        size_gib: 2

    - name: Take a snapshot
      lotuscloud.hcp.snapshot:
        vm: web-2
        name: fresh

    - name: Add the new servers to the inventory
      ansible.builtin.meta: refresh_inventory

- name: Configure the web servers
  hosts: hcp_label_tier_web
  gather_facts: false
  tasks:
    - name: Show where Ansible would connect
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }} is at {{ ansible_host }} in the zone {{ hcp_zone }}"
