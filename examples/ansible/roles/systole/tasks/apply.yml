- name: Apply the configuration
  when: systole_configuration | length > 0 and inventory_hostname == systole_first
  block:
    - name: Report the configuration of a cluster that does not exist yet
      ansible.builtin.debug:
        msg: the whole configuration would be applied
      changed_when: true
      when: ansible_check_mode and not systole_file.stat.exists

    - name: Run systole apply
      ansible.builtin.command:
        argv: "{{ ['systole', '--json'] + (['--dry-run'] if ansible_check_mode else ['--wait=%s' % systole_timeout]) + ['apply', '-'] }}"
        stdin: '{{ systole_configuration }}'
      check_mode: false
      when: not ansible_check_mode or systole_file.stat.exists
      register: systole_applied
      changed_when: systole_applied.rc == 0 and (systole_applied.stdout | from_json).changed
      failed_when: false
      # The configuration may contain passwords. The output masks them.
      no_log: true

    - name: Report why the configuration could not be applied
      ansible.builtin.fail:
        msg: "{{ systole_applied.stdout | default('') }}{{ systole_applied.stderr | default(systole_applied.msg) }}"
      when: systole_applied.rc | default(0) != 0

    - name: Show the changes
      ansible.builtin.debug:
        msg: "{{ (systole_applied.stdout | from_json).diff.splitlines() + (systole_applied.stdout | from_json).plan | map(attribute='text') | list }}"
      when: systole_applied is changed
