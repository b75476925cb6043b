- name: Install the package from a repository
  ansible.builtin.package:
    name: systole
  when: systole_package | length == 0

- name: Install the package from a file
  when: systole_package | length > 0
  vars:
    systole_copy: /var/cache/{{ systole_package | basename }}
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: '{{ systole_package }}'
        dest: '{{ systole_copy }}'
        mode: '0644'
      register: systole_copied
      diff: false

    - name: Install the Debian package
      ansible.builtin.apt:
        deb: '{{ systole_copy }}'
      when: systole_package is search('\.deb$') and not (ansible_check_mode and systole_copied is changed)

    - name: Install the RPM package
      ansible.builtin.package:
        name: '{{ systole_copy }}'
        disable_gpg_check: true
      when: systole_package is search('\.rpm$') and not (ansible_check_mode and systole_copied is changed)
