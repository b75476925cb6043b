site:
  name: south
  voters:
    north: [10.79.0.1] # the address of each of its nodes
    arbiter: [10.79.0.3]
