site:
  name: north
  voters:
    south: [10.79.0.2] # the address of each of its nodes
    arbiter: [10.79.0.3]
