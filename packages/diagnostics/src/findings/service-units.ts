/** Maps a resource agent to the systemd units that would start the same service at boot. */
import { unitName } from '@systole/ra';

/** The units with which distributions start the same server as these OCF agents. */
const unitsOfAgent: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    apache: ['apache2', 'httpd'],
    galera: ['mariadb', 'mysql', 'mysqld'],
    haproxy: ['haproxy'],
    mariadb: ['mariadb'],
    mysql: ['mariadb', 'mysql', 'mysqld'],
    named: ['named'],
    nfsserver: ['nfs-server'],
    nginx: ['nginx'],
    postfix: ['postfix'],
    redis: ['redis', 'redis-server'],
  }),
);

/** `agent` is a name such as `systemd:nginx` or `ocf:heartbeat:apache`. */
export function unitsOf(agent: string): readonly string[] {
  const service = /^(?:systemd|service|lsb):(.+)$/u.exec(agent)?.[1];
  if (service !== undefined) return [unitName(service)];
  return agent.startsWith('ocf:') ? (unitsOfAgent.get(agent.split(':').at(-1) ?? '') ?? []).map(unitName) : [];
}
