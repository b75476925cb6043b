/** Finds services that systemd starts at boot although the cluster manages them, which makes them run twice. */
import { spawnSync } from 'node:child_process';
import type { ResourceRow } from '@systole/api';
import { sh } from '@systole/kernel';
import { unitName } from '@systole/ra';

const SYSTEMCTL_TIMEOUT_MS = 5000;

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
const addressAgents: ReadonlySet<string> = new Set(['vip', 'IPaddr', 'IPaddr2', 'IPv6addr']);

type Resource = Pick<ResourceRow, 'id' | 'agent' | 'managed'>;

/** Returns a warning for each conflict. `enabledAmong` selects the units that are enabled at boot. */
export function bootConflicts(resources: readonly Resource[], enabledAmong = enabledUnits): readonly string[] {
  const managed = resources.filter((resource) => resource.managed);
  const owners = new Map(managed.flatMap((resource) => unitsOf(resource).map((unit) => [unit, resource.id] as const)));
  const address = managed.find(({ agent = '' }) => agent.startsWith('ocf:') && addressAgents.has(typeOf(agent)));
  const keepalived = unitName('keepalived');
  const candidates = new Set([...owners.keys(), ...(address === undefined ? [] : [keepalived])]);
  return enabledAmong([...candidates]).map((unit) => {
    const owner = owners.get(unit);
    const fix = sh`systemctl disable ${unit}`;
    return owner === undefined
      ? `${unit} is enabled at boot; if it manages the same floating IP address as ${address?.id}, two nodes may hold that address. Unless it serves other addresses, run on every node: ${fix}`
      : `${unit} is enabled at boot, but the cluster manages it as ${owner}, so after a reboot it may run on two nodes at once. Run on every node: ${fix}`;
  });
}

const typeOf = (agent: string): string => agent.slice(agent.lastIndexOf(':') + 1);

function unitsOf({ agent = '' }: Resource): readonly string[] {
  const service = /^(?:systemd|service|lsb):(.+)$/u.exec(agent)?.[1];
  if (service !== undefined) return [unitName(service)];
  return agent.startsWith('ocf:') ? (unitsOfAgent.get(typeOf(agent)) ?? []).map(unitName) : [];
}

/** Asks for one unit at a time, because systemctl stops at the first unknown one. Without systemd, none is enabled. */
const enabledUnits = (units: readonly string[]): readonly string[] =>
  units.filter((unit) => {
    const options = { encoding: 'utf8', timeout: SYSTEMCTL_TIMEOUT_MS } as const;
    return spawnSync('systemctl', ['is-enabled', '--', unit], options).stdout?.trim() === 'enabled';
  });
