galaxy_info:
  role_name: systole
  author: The Systole developers
  description: Installs or upgrades Systole, forms or extends a cluster, and applies its configuration
  license: Apache-2.0
  min_ansible_version: '2.14'
  platforms:
    - name: Debian
      versions: [all]
    - name: EL
      versions: [all]
dependencies: []
