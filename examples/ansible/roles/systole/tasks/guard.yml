# None of the hosts is a node. That does not prove that the cluster does not exist: its nodes may be outside the play.
- name: Refuse to create a cluster that may already exist
  vars:
    namesakes: >-
      {{ groups.all | difference(systole_hosts) | map('extract', hostvars) | selectattr('systole_cluster_name', 'defined')
         | selectattr('systole_cluster_name', 'eq', systole_cluster_name) | map(attribute='inventory_hostname') | list }}
    reason: >-
      {{ 'systole_create is false' if systole_create != 'auto'
         else 'the play runs with --limit' if ansible_limit is defined
         else 'the play leaves out ' ~ namesakes | join(', ') if namesakes | length > 0
         else 'the play has only one host' if systole_hosts | length == 1
         else '' }}
  ansible.builtin.fail:
    msg: >-
      No host in this play is a node of cluster {{ systole_cluster_name }}, and the role will not create it, because {{ reason }}.
      To add hosts, run the play on the existing nodes too. If the cluster does not exist yet, use -e systole_create=true.
  when: reason | default('', true) | length > 0

# Any packet makes the kernel ask for the address by ARP or neighbor discovery, which no firewall hides.
- name: Check whether the floating IP addresses are in use
  ansible.builtin.shell:
    cmd: |
      for address in {{ addresses | map('quote') | join(' ') }}; do
        [ -z "$(ip -o address show to "$address")" ] || echo "local $address"
        ip neighbor flush to "$address"
        echo 2>/dev/null >"/dev/udp/$address/9"
      done
      sleep 1
      for address in {{ addresses | map('quote') | join(' ') }}; do
        [ -z "$(ip neighbor show to "$address" nud reachable)" ] || echo "used $address"
      done
    executable: /bin/bash
  vars:
    addresses: >-
      {{ systole_configuration | regex_replace('\\\n', ' ')
         | regex_findall('(?m)^\s*primitive +\S+ +(?:\S+:)?(?:vip|IPaddr2?)\s.*?\bip=[^\w:]?([0-9A-Fa-f.:]+)')
         + ((systole_stack | string | from_yaml or {}).services | default({})).values() | selectattr('ip', 'defined') | map(attribute='ip')
           | flatten | map('regex_replace', '/.*', '') | list }}
  register: systole_probe
  changed_when: false
  check_mode: false

- name: Refuse to create a cluster whose addresses belong to other machines
  vars:
    lines: "{{ systole_hosts | map('extract', hostvars, ['systole_probe', 'stdout_lines']) | flatten }}"
    held: "{{ lines | select('match', 'local ') | map('replace', 'local ', '') | list }}"
    taken: "{{ lines | select('match', 'used ') | map('replace', 'used ', '') | difference(held) }}"
  ansible.builtin.fail:
    msg: >-
      A machine outside this play already has {{ taken | join(', ') }}, so cluster {{ systole_cluster_name }} may already exist.
      To add hosts, run the play on the existing nodes too. To create a new cluster anyway, use -e systole_create=true.
  when: taken | length > 0
