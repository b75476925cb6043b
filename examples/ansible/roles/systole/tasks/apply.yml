# Runs systole with systole_arguments, and with systole_input as its standard input.
- name: Apply the {{ systole_subject }}
  when: systole_input | length > 0 and inventory_hostname == systole_first
  block:
    - name: Report the changes of a cluster that does not exist yet
      ansible.builtin.debug:
        msg: the whole {{ systole_subject }} would be applied
      changed_when: true
      when: ansible_check_mode and not systole_file.stat.exists

    - name: Run systole
      ansible.builtin.command:
        argv: "{{ ['systole', '--json'] + (['--dry-run'] if ansible_check_mode else ['--wait=%s' % systole_timeout]) + systole_arguments + ['-'] }}"
        stdin: '{{ systole_input }}'
      check_mode: false
      when: not ansible_check_mode or systole_file.stat.exists
      register: systole_applied
      # "configure load" reports only the version that it has committed.
      changed_when: >-
        systole_applied.rc == 0 and (systole_applied.stdout | from_json).changed | default('version' in systole_applied.stdout | from_json)
      failed_when: false
      # The input may contain passwords. The output masks them.
      no_log: true

    - name: Report the error
      ansible.builtin.fail:
        msg: "{{ systole_applied.stdout | default('') }}{{ systole_applied.stderr | default(systole_applied.msg) }}"
      when: systole_applied.rc | default(0) != 0

    - name: Show the changes
      vars:
        result: '{{ systole_applied.stdout | from_json }}'
      ansible.builtin.debug:
        msg: "{{ (result.diff | default('')).splitlines() + result.plan | default([]) | map(attribute='text') | list }}"
      when: systole_applied is changed
