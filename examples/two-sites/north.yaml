site:
  name: north
  voters:
    south: [10.79.0.2] # the addresses of that site's nodes
    arbiter: [10.79.0.3]
