galaxy_info:
  role_name: systole
  author: The Systole developers
  description: Installs Systole, forms or extends a cluster, and applies its configuration
  min_ansible_version: '2.14'
dependencies: []
