/** Finds a keepalived that starts at boot although the cluster manages a floating IP address. */
import type { ResourceRow } from '@systole/api';
import { traitsOf } from '@systole/cib';
import { systemctlOutput } from '../../host/unit-hazards.ts';

const unit = 'keepalived.service';

type Resource = Pick<ResourceRow, 'id' | 'agent' | 'managed'>;

/** Returns a warning if there is a conflict. */
export async function bootConflicts(
  resources: readonly Resource[],
  systemctl = systemctlOutput,
): Promise<readonly string[]> {
  const address = resources.find(({ agent, managed }) => managed && traitsOf(agent).isAddress);
  if (address === undefined || (await systemctl('is-enabled', '--', unit)).trim() !== 'enabled') return [];
  return [
    `${unit} is enabled at boot; if it manages the same floating IP address as ${address.id}, two nodes may hold that address. Unless it serves other addresses, run on every node: systemctl disable ${unit}`,
  ];
}
