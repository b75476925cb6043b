site:
  name: north
  voters:
    south: [198.51.100.3, 198.51.100.4] # all nodes of that site
    arbiter: [203.0.113.5]
