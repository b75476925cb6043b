/** The `haproxy` example, which is generated from the recipe. The client machine also runs both backend servers. */
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';

const backends = ['10.77.0.31', '10.77.0.32'];
const forEachBackend = (script: string): string => `for backend in ${backends.join(' ')}; do ${script}; done`;
const config = '/etc/haproxy/haproxy.cfg';

export const haproxy: Setup = {
  name: 'haproxy',
  nodes: ['n1', 'n2', 'n3'],
  needs: ['/usr/sbin/haproxy', '/bin/busybox', 'curl'],
  install: async (cluster) => {
    await cluster.sh(
      'client',
      `${forEachBackend('ip address add $backend/24 dev eth0')}
mkdir /run/www; echo shop >/run/www/index.html; busybox httpd -p 8080 -h /run/www </dev/null >/dev/null 2>&1`,
    );
  },
  configure: (cluster) => followExample(cluster, 'haproxy', 'Set up'),
  resource: 'proxies-ip',
  check: { intervalMs: 5000 },
  request: `curl -fsm 2 http://${serviceAddress}/`,
  // The worker has the master's command line, and the master exits with it.
  mainProcess: /^\/usr\/sbin\/haproxy -Ws/u,
  errors: {
    begin: forEachBackend('ip route add unreachable $backend'),
    end: forEachBackend('ip route del unreachable $backend'),
  },
  brokenConfiguration: { begin: `echo typo >>${config}`, end: `sed -i '$d' ${config}` },
  restart: 'systemctl restart haproxy',
  standby: { isReady: 'curl -fsm 2 http://$host/' },
};
