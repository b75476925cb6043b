- name: Create the first node
  ansible.builtin.command:
    argv: >-
      {{ ['systole', 'cluster', 'init', '--name', systole_cluster_name, '--node', systole_node, '--address', systole_address,
          '--nodes', systole_all | map(attribute='node') | join(',')]
         + (['--peers', systole_all | map(attribute='address') | join(',')] if systole_unicast | bool else [])
         + (['--two-node'] if systole_two_node | bool else [])
         + systole_init_options }}
  when: inventory_hostname == systole_first and not systole_file.stat.exists
  register: systole_created
  changed_when: true
  failed_when: false
  # The output contains a join token.
  no_log: true

- name: Report why the first node could not be created
  ansible.builtin.fail:
    msg: '{{ systole_created.stderr | default(systole_created.msg) }}'
  when: systole_created.rc | default(0) != 0

- name: Join the other initial nodes
  ansible.builtin.import_tasks: join.yml
  when: inventory_hostname != systole_first and inventory_hostname not in systole_added and not systole_file.stat.exists
