services:
  web:
    units: [nginx]
    ip: 10.0.0.100/24
    check: http://localhost/
    stateless: true
