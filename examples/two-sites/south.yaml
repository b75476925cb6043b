site:
  name: south
  voters:
    north: [192.0.2.1, 192.0.2.2] # all nodes of that site
    arbiter: [203.0.113.5]
