site:
  name: south
  voters:
    north: [10.79.0.1] # the addresses of that site's nodes
    arbiter: [10.79.0.3]
