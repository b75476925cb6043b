# ansible-playbook -i inventory.ini site.yml
- name: Set up the web cluster
  hosts: cluster
  become: true
  roles:
    - role: systole
      systole_cluster_name: web
      systole_package: ../../dist/systole_0.9.0_amd64.deb
      systole_configuration: "{{ lookup('template', 'cluster.crm.j2') }}"
      systole_stack: "{{ lookup('file', 'stack.yaml') }}"
