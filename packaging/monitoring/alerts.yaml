# Alert rules for Prometheus. Copy them beside prometheus.yml and name them in its `rule_files`.
#
# What is true of the whole cluster comes from the node that leads, so each alert is there once, whatever node dies. Codes
# of SystoleError are explained in the manual, under "Something is wrong".
groups:
  - name: systole
    rules:
      - alert: SystoleNoQuorum
        expr: max by (cluster) (systole_quorate) == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has no quorum: its services are stopped'
          description: 'On a node: systole quorum status says who is missing'

      - alert: SystoleResourceDown
        expr: >-
          max by (cluster, resource) (systole_resource_running) == 0
          and max by (cluster, resource) (systole_resource_wanted) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.resource }} runs on no node of cluster {{ $labels.cluster }}'
          description: 'On a node: systole explain {{ $labels.resource }}'

      - alert: SystoleError
        expr: max by (cluster, code, resource, node) (systole_trouble{level="error"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Cluster {{ $labels.cluster }}: {{ $labels.code }} {{ $labels.resource }} {{ $labels.node }}'
          description: 'On a node: systole status says what it is, and what to do'

      - alert: SystoleNodeSilent
        expr: up{job="systole"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer monitoring'
          description: 'The machine is off or cut off, its daemon does not run, or systole-console does not'

      - alert: SystoleFencingFailed
        expr: increase(systole_fencing_total{outcome!="ok"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} could not fence a node: what ran there cannot be recovered'
          description: 'On a node: systole fence history'

      - alert: SystoleStateDisk
        expr: systole_state_disk_problem == 1
        labels: { severity: warning }
        annotations:
          summary: 'The state disk of {{ $labels.instance }} is {{ $labels.state }}'
          description: 'On a node: systole status shows the error and what to do'

      - alert: SystoleLinkDown
        expr: systole_link_up == 0 or systole_own_link_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Link {{ $labels.link }} of {{ $labels.instance }}{{ with $labels.peer }} to {{ . }}{{ end }} is down'
          description: 'On a node: systole net link show'

      - alert: SystoleUnrest
        expr: changes(systole_view[15m]) > 6
        labels: { severity: warning }
        annotations:
          summary: 'Nodes of cluster {{ $labels.cluster }} come and go, as {{ $labels.instance }} sees it'
          description: 'On a node: systole history events 1h'

      - alert: SystoleCertificate
        expr: systole_certificate_seconds_left < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} ends in {{ humanizeDuration $value }}'
          description: 'Renew the files that console.certificate and console.key name in the file of that node'
