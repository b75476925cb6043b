- name: Check the variables
  ansible.builtin.assert:
    quiet: true
    that:
      - systole_cluster_name | length > 0
      - systole_hosts | difference(ansible_play_hosts) | length == 0
    # A host that is left out or unreachable may be a node, and a second cluster must not be formed without it.
    fail_msg: Set systole_cluster_name, and run the play on all of systole_hosts. All of them must be reachable.

- name: Install the package
  ansible.builtin.import_tasks: install.yml

- name: Form or extend the cluster
  any_errors_fatal: true
  block:
    - name: Find the existing nodes
      ansible.builtin.import_tasks: survey.yml

    - name: Create the cluster
      ansible.builtin.import_tasks: create.yml
      when: not ansible_check_mode

    - name: Start the existing nodes
      ansible.builtin.import_tasks: start.yml
      when: not ansible_check_mode or systole_file.stat.exists

    # One at a time, because a node can be added only while all others are online.
    - name: Add the new nodes
      ansible.builtin.include_tasks: add.yml
      loop: '{{ systole_added }}'
      loop_control:
        loop_var: systole_new_host
      when: not ansible_check_mode

    - name: Apply the configuration
      ansible.builtin.import_tasks: apply.yml

    # Only now, because the configuration provides the new nodes' fence devices.
    - name: Take the new nodes out of standby
      ansible.builtin.shell:
        cmd: systole node online {{ systole_node | quote }} && rm /etc/systole/ansible-joining
        removes: /etc/systole/ansible-joining
      throttle: 1
