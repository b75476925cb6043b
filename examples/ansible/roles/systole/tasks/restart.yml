- name: Restart the daemon on {{ systole_restarting_host }}
  when: inventory_hostname == systole_restarting_host
  vars:
    report: '{{ systole_before.stdout | from_json }}'
    members: "{{ report.nodes | selectattr('kind', 'eq', 'member') | list }}"
    absent: "{{ members | rejectattr('state', 'eq', 'online') | map(attribute='name') | list }}"
    own: "{{ members | selectattr('name', 'eq', report.node) | first }}"
  block:
    - name: Wait until the cluster is idle
      ansible.builtin.command: systole status wait {{ systole_timeout }}s
      changed_when: false

    - name: Get the status
      ansible.builtin.command: systole --json status
      register: systole_before
      changed_when: false

    - name: Refuse to restart while a node is offline
      ansible.builtin.fail:
        msg: The daemon was not restarted, because the cluster needs {{ absent | join(', ') }} online to be sure of its quorum.
      when: absent | length > 0

    - name: Refuse to restart if the other node would lose quorum
      ansible.builtin.fail:
        msg: The daemon was not restarted, because the other node would lose quorum. Enable two-node mode, or add an arbiter.
      when: members | length == 2 and not report.quorum.isTwoNode | default(false) and not has_device
      vars:
        has_device: "{{ report.quorum.device is defined and (report.quorum.device.hasVoted or report.quorum.device.kind != 'arbiter') }}"

    # Without fencing, the cluster would start a second copy of the services that an offline node has left running. They move instead.
    - name: Check whether fencing is enabled
      ansible.builtin.command: systole configure get-property --true fencing-enabled
      register: systole_fencing
      changed_when: false

    # The file lets a later run tell this maintenance mode from one that an operator has set.
    - name: Keep the services running, in maintenance mode
      ansible.builtin.shell:
        cmd: touch /etc/systole/ansible-restarting && systole --wait={{ systole_timeout }} node maintenance {{ report.node | quote }}
      changed_when: true
      when: systole_fencing.stdout == 'true' and not own.maintenance | default(false)

    - name: Restart the daemon
      ansible.builtin.command: systole --wait={{ systole_timeout }} cluster restart
      changed_when: true

    - name: End maintenance mode
      ansible.builtin.shell:
        cmd: systole --wait={{ systole_timeout }} node ready {{ report.node | quote }} && rm /etc/systole/ansible-restarting
        removes: /etc/systole/ansible-restarting
