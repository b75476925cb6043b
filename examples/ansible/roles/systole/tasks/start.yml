- name: Enable and start the daemon
  ansible.builtin.systemd:
    name: systoled
    enabled: true
    state: started
  when: systole_new_host is defined or inventory_hostname not in systole_added

- name: Wait for quorum
  ansible.builtin.command: systole cluster wait_for_startup {{ systole_timeout }}
  changed_when: false
  when: systole_new_host is defined or inventory_hostname not in systole_added
