- name: Get the join token
  ansible.builtin.command: systole cluster token
  delegate_to: '{{ systole_first }}'
  register: systole_token
  changed_when: false
  no_log: true

# The token is passed on standard input, so that it does not appear in the process list.
- name: Join the cluster
  ansible.builtin.command:
    argv: [systole, cluster, join, '-', --node, '{{ systole_node }}', --address, '{{ systole_address }}']
    stdin: '{{ systole_token.stdout }}'
  register: systole_joined
  changed_when: true
  failed_when: false
  no_log: true

- name: Report why the node could not join
  ansible.builtin.fail:
    msg: '{{ systole_joined.stderr | default(systole_joined.msg) }}'
  when: systole_joined.rc | default(0) != 0
