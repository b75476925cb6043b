sites:
  name: arbiter
  key: site-key
