# Installing a package never restarts the daemon, so the nodes do that here, one at a time.
- name: Get the installed version
  ansible.builtin.command: systole --version
  register: systole_installed
  changed_when: false
  check_mode: false
  when: systole_file.stat.exists

- name: Get the running version
  ansible.builtin.command: systole --json status
  register: systole_status
  changed_when: false
  # In check mode, a stopped daemon has not been started.
  failed_when: systole_status.rc != 0 and not ansible_check_mode
  check_mode: false
  when: systole_file.stat.exists

- name: Look for an interrupted restart
  ansible.builtin.stat:
    path: /etc/systole/ansible-restarting
  register: systole_interrupted

- name: Note whether the daemon needs a restart
  ansible.builtin.set_fact:
    systole_outdated: >-
      {{ systole_interrupted.stat.exists or (systole_status.rc | default(1) == 0
         and (systole_status.stdout | from_json).version != systole_installed.stdout.split() | last) }}

- name: Check that the installed version accepts the node's settings
  ansible.builtin.command: systoled --config /etc/systole/systole.yaml --check
  changed_when: false
  check_mode: false
  when: systole_outdated | bool

- name: Report a daemon that would be restarted
  ansible.builtin.debug:
    msg: the daemon on {{ systole_node }} would be restarted
  changed_when: true
  when: ansible_check_mode and systole_outdated | bool

- name: Restart the outdated daemons
  ansible.builtin.include_tasks: restart.yml
  loop: '{{ systole_hosts }}'
  loop_control:
    loop_var: systole_restarting_host
  when: not ansible_check_mode and hostvars[systole_restarting_host].systole_outdated | bool
