/** Finds services that systemd starts at boot although the cluster manages them, which makes them run twice. */
import { spawnSync } from 'node:child_process';
import type { ResourceRow } from '@systole/api';
import { unitsOf } from '@systole/diagnostics/findings/service-units';
import { sh } from '@systole/kernel';
import { unitName } from '@systole/ra';

const SYSTEMCTL_TIMEOUT_MS = 5000;

const addressAgents: ReadonlySet<string> = new Set(['vip', 'IPaddr', 'IPaddr2', 'IPv6addr']);

type Resource = Pick<ResourceRow, 'id' | 'agent' | 'managed'>;

/** Returns a warning for each conflict. `enabledAmong` selects the units that are enabled at boot. */
export function bootConflicts(resources: readonly Resource[], enabledAmong = enabledUnits): readonly string[] {
  const managed = resources.filter((resource) => resource.managed);
  const owners = new Map(
    managed.flatMap((resource) => unitsOf(resource.agent ?? '').map((unit) => [unit, resource.id] as const)),
  );
  const address = managed.find(
    ({ agent = '' }) => agent.startsWith('ocf:') && addressAgents.has(agent.split(':').at(-1) ?? ''),
  );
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

/** Asks for one unit at a time, because systemctl stops at the first unknown one. Without systemd, none is enabled. */
const enabledUnits = (units: readonly string[]): readonly string[] =>
  units.filter((unit) => {
    const options = { encoding: 'utf8', timeout: SYSTEMCTL_TIMEOUT_MS } as const;
    return spawnSync('systemctl', ['is-enabled', '--', unit], options).stdout?.trim() === 'enabled';
  });
