- name: Add {{ systole_new_host }}
  when: inventory_hostname == systole_new_host
  block:
    - name: Create the configuration directory
      ansible.builtin.file:
        path: /etc/systole
        state: directory
        mode: '0755'

    # Lets a later run tell this standby from one that an operator has set.
    - name: Note that the node is being added
      ansible.builtin.copy:
        dest: /etc/systole/ansible-joining
        content: ''
        mode: '0644'

    - name: Add the node in standby
      ansible.builtin.command:
        argv: >-
          {{ ['systole', 'cluster', 'add', systole_node, systole_address]
             + (['--trust-fence-devices'] if systole_trust_fence_devices | bool else []) }}
      delegate_to: '{{ systole_first }}'
      changed_when: true

    - name: Join the cluster
      ansible.builtin.import_tasks: join.yml

    - name: Start the node
      ansible.builtin.import_tasks: start.yml
