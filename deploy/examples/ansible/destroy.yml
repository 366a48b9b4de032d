# Deletes what site.yml created.
#
#   ansible-playbook destroy.yml
- name: Delete the web servers
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Delete the servers with their volumes and snapshots
      lotuscloud.hcp.vm:
        name: "{{ item }}"
        state: absent
        delete_volumes: true
      loop: [web-1, web-2]

    - name: Delete the placement group
      lotuscloud.hcp.placement_group:
        name: web
        state: absent

    - name: Delete the SSH key
      lotuscloud.hcp.resource:
        kind: ssh-key
        name: deploy
        state: absent
