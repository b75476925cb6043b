- name: Look for the node's configuration file
  ansible.builtin.stat:
    path: /etc/systole/systole.yaml
  register: systole_file

- name: Read the node's configuration file
  ansible.builtin.slurp:
    src: /etc/systole/systole.yaml
  register: systole_content
  when: systole_file.stat.exists

- name: Note what each host is
  ansible.builtin.set_fact:
    # Role defaults are not visible through hostvars.
    systole_host:
      host: '{{ inventory_hostname }}'
      node: '{{ systole_node }}'
      address: '{{ systole_address }}'
      is_node: '{{ systole_file.stat.exists }}'
      settings: "{{ systole_content.content | default('e30=') | b64decode | from_yaml }}"

- name: Refuse a node of another cluster
  ansible.builtin.assert:
    quiet: true
    that: systole_host.settings.cluster | default(systole_cluster_name) | string == systole_cluster_name | string
    fail_msg: This host is a node of cluster {{ systole_host.settings.cluster | default('') }}.

- name: Choose the node that runs the commands
  vars:
    all: "{{ systole_hosts | map('extract', hostvars, 'systole_host') | list }}"
    first: "{{ (all | selectattr('is_node') | list + all) | first }}"
    listed: "{{ first.settings.nodes | default([]) if first.is_node else all | map(attribute='node') | list }}"
  ansible.builtin.set_fact:
    systole_all: '{{ all }}'
    systole_first: '{{ first.host }}'
    # The hosts that the cluster does not know yet. The others were named when it was created, and only have to join.
    systole_added: "{{ all | rejectattr('is_node') | rejectattr('node', 'in', listed) | map(attribute='host') | list }}"

- name: Report a host that would become a node
  ansible.builtin.debug:
    msg: '{{ systole_node }} would become a node of {{ systole_cluster_name }}'
  changed_when: true
  when: ansible_check_mode and not systole_file.stat.exists
