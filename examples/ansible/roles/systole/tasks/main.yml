- name: Check the variables
  ansible.builtin.assert:
    quiet: true
    that:
      - systole_cluster_name | length > 0
      - systole_create | string | lower in ['auto', 'true', 'false', 'yes', 'no']
    fail_msg: Set systole_cluster_name, and set systole_create to auto, true or false.

# A host that is left out or unreachable may be a node, and a second cluster must not be formed without it.
- name: Check that the play has all hosts
  ansible.builtin.assert:
    quiet: true
    that: systole_hosts | difference(ansible_play_batch) | length == 0
    fail_msg: >-
      The play is missing {{ systole_hosts | difference(ansible_play_batch) | join(', ') }}.
      All of systole_hosts must be reachable, and the play must not use serial.

- name: Install the package
  ansible.builtin.import_tasks: install.yml

- name: Check that every host has the package
  ansible.builtin.assert:
    quiet: true
    that: systole_hosts | difference(ansible_play_batch) | length == 0
    fail_msg: >-
      The package could not be installed on {{ systole_hosts | difference(ansible_play_batch) | join(', ') }}; see the error above.
      The cluster was not changed, and no daemon was restarted. Fix the error, and run the play again.

- name: Form or extend the cluster
  any_errors_fatal: true
  block:
    - name: Find the existing nodes
      ansible.builtin.import_tasks: survey.yml

    - name: Check that the cluster does not exist elsewhere
      ansible.builtin.import_tasks: guard.yml
      when: not hostvars[systole_first].systole_host.is_node and (systole_create == 'auto' or not systole_create | bool)

    - name: Create the cluster
      ansible.builtin.import_tasks: create.yml
      when: not ansible_check_mode

    - name: Start the existing nodes
      ansible.builtin.import_tasks: start.yml
      when: not ansible_check_mode or systole_file.stat.exists

    - name: Finish an upgrade
      ansible.builtin.import_tasks: upgrade.yml

    # One at a time, because a node can be added only while all others are online.
    - name: Add the new nodes
      ansible.builtin.include_tasks: add.yml
      loop: '{{ systole_added }}'
      loop_control:
        loop_var: systole_new_host
      when: not ansible_check_mode

    - name: Apply the configuration
      ansible.builtin.import_tasks: apply.yml
      vars:
        systole_subject: configuration
        systole_input: '{{ systole_configuration }}'
        # "apply" would delete the stack's services.
        systole_arguments: "{{ ['configure', 'load', 'update'] if systole_stack | length > 0 else ['apply'] + (['--prune'] if systole_prune | bool else []) }}"

    # Only now, because the configuration provides the new nodes' fence devices.
    - name: Take the new nodes out of standby
      ansible.builtin.shell:
        cmd: systole node online {{ systole_node | quote }} && rm /etc/systole/ansible-joining
        removes: /etc/systole/ansible-joining
      throttle: 1

    # Last, because a stateless service and a database need their nodes online.
    - name: Apply the stack file
      ansible.builtin.import_tasks: apply.yml
      vars:
        systole_subject: stack file
        systole_input: '{{ systole_stack }}'
        systole_arguments: "{{ ['apply'] + (['--prune'] if systole_prune | bool else []) }}"
