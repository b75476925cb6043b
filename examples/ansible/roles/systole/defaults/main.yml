# The name of the cluster. Required.
systole_cluster_name: ''

# A .deb or .rpm file on the control machine. If empty, the package "systole" is installed from the nodes' repositories.
systole_package: ''

# The inventory hosts that belong to the cluster. The play must run on all of them. The role never removes a node.
systole_hosts: '{{ ansible_play_hosts_all }}'

# Whether to create the cluster if none of systole_hosts is a node. "auto" refuses if the play may have left out existing nodes.
# Set this to false once the cluster exists.
systole_create: auto

# This host's node name, and its address for cluster traffic.
systole_node: '{{ inventory_hostname_short }}'
systole_address: '{{ ansible_default_ipv4.address }}'
# Confirm that the fence devices that are already configured for this host's name control it. Adding it fails otherwise.
systole_trust_fence_devices: false

# The following three apply only when the cluster is created.
# Use unicast instead of multicast.
systole_unicast: false
# Let one of two nodes keep quorum. This requires fencing, unless all resources allow duplicates.
systole_two_node: '{{ systole_hosts | length == 2 }}'
# Further options for "systole cluster init", such as ["--fencing-grace", "30s"].
systole_init_options: []

# The services: the text of a stack file. If empty, they are left alone.
systole_stack: ''
# Whether to stop and remove the services that the stack file or, without one, the configuration omits. Otherwise the play fails if there are any.
systole_prune: false

# Fence devices, properties and hand-written resources, in the configuration language. If empty, they are left alone.
# With systole_stack, its statements are added or updated. Without, whatever it omits is also deleted.
systole_configuration: ''

# How long to wait for quorum, for a new or restarted node, and for the cluster to act on the configuration, in seconds.
systole_timeout: 120
