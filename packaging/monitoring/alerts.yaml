# Alert rules for Prometheus. Copy this file next to prometheus.yml and add it to `rule_files`.
#
# Only the DC exports cluster-wide metrics, so each alert fires once, whichever node fails. The manual's troubleshooting
# page explains the codes of SystoleError.
groups:
  - name: systole
    rules:
      - alert: SystoleNoQuorum
        expr: max by (cluster) (systole_quorate) == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} has no quorum: its services are stopped'
          description: 'Run "systole quorum status" on a node to see which nodes are missing'

      - alert: SystoleResourceDown
        expr: >-
          max by (cluster, resource) (systole_resource_running) == 0
          and max by (cluster, resource) (systole_resource_wanted) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.resource }} is not running in cluster {{ $labels.cluster }}'
          description: 'Run "systole explain {{ $labels.resource }}" on a node'

      # A service that stays stopped is reported by SystoleResourceDown instead.
      - alert: SystoleServiceUnavailable
        expr: >-
          max by (cluster, resource) (systole_service_unavailable) == 1
          unless max by (cluster, resource) (max_over_time(systole_resource_running[25s])) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.resource }} is not serving clients in cluster {{ $labels.cluster }}'
          description: 'It may have no primary, or be in a crash loop. Run "systole status" on a node'

      - alert: SystoleError
        expr: max by (cluster, code, resource, node) (systole_trouble{level="error"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Cluster {{ $labels.cluster }}: {{ $labels.code }} {{ $labels.resource }} {{ $labels.node }}'
          description: 'Run "systole status" on a node for the cause and the remedy'

      - alert: SystoleNodeSilent
        expr: up{job="systole"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not responding to scrapes'
          description: 'The machine is down or unreachable, or systoled or systole-console is not running'

      - alert: SystoleFencingFailed
        expr: increase(systole_fencing_total{outcome!="ok"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: 'Cluster {{ $labels.cluster }} could not fence a node: its resources cannot be recovered'
          description: 'Run "systole fence history" on a node'

      - alert: SystoleStateDisk
        expr: systole_state_disk_problem == 1
        labels: { severity: warning }
        annotations:
          summary: 'The state disk of {{ $labels.instance }} is {{ $labels.state }}'
          description: 'Run "systole status" on that node for the error and the remedy'

      - alert: SystoleLinkDown
        expr: systole_link_up == 0 or systole_own_link_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Link {{ $labels.link }} of {{ $labels.instance }}{{ with $labels.peer }} to {{ . }}{{ end }} is down'
          description: 'Run "systole net link show" on a node'

      - alert: SystoleStandbyCheckFailed
        expr: max by (cluster, resource, node) (systole_standby_check_failed) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'A standby check of {{ $labels.resource }} fails on {{ $labels.node }}'
          description: 'Run "systole resilience" on a node for the file or the output of the command'

      - alert: SystoleReplicaBroken
        expr: max by (cluster, resource, node) (systole_replica_state{state=~"broken|invalid"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The replica of {{ $labels.resource }} on {{ $labels.node }} is broken'
          description: 'Run "systole status" on a node for the cause'

      - alert: SystoleUnrest
        expr: changes(systole_view[15m]) > 6
        labels: { severity: warning }
        annotations:
          summary: 'Membership of cluster {{ $labels.cluster }} is flapping, as seen from {{ $labels.instance }}'
          description: 'Run "systole history events 1h" on a node'

      - alert: SystoleCertificate
        expr: systole_certificate_seconds_left < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires in {{ humanizeDuration $value }}'
          description: 'Renew the files named by console.certificate and console.key in systole.yaml on that node'
