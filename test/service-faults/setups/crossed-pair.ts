/** The `crossed-pair` example. The client uses both services. The faults hit the cache, because `web` covers nginx. */
import type { Setup } from '../setup.ts';
import { followExample } from './example.ts';

const redis = 'REDISCLI_AUTH=secret timeout 2 redis-cli -e';
const config = '/etc/redis/redis.conf';

export const crossedPair: Setup = {
  name: 'crossed-pair',
  needs: ['nginx', 'redis-server', 'redis-cli', 'curl'],
  install: (cluster) => cluster.onAll('rm -f /etc/init.d/redis-server'),
  configure: (cluster) => followExample(cluster, 'crossed-pair', 'Set up'),
  resource: 'cache',
  request: `curl -fsm 2 http://10.77.0.101/ && ${redis} -h 10.77.0.102 SET order $n`,
  mainProcess: /^\S*redis-server /u,
  // Redis refuses writes while it has too few replicas.
  errors: {
    begin: `echo 'min-replicas-to-write 1' >>${config}; ${redis} CONFIG SET min-replicas-to-write 1 || :`,
    end: `sed -i '$d' ${config}; ${redis} CONFIG SET min-replicas-to-write 0 || :`,
  },
  brokenConfiguration: { begin: `echo typo >>${config}`, end: `sed -i '$d' ${config}` },
  restart: 'systemctl restart nginx; systemctl restart redis-server || :',
  logFiles: '/var/log/redis/*.log',
};
