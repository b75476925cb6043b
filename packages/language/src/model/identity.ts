/** Recognizes a resource under another name. */
import type { Primitive } from '@systole/cib';

/**
 * Identifies the real service behind a primitive by its agent and parameters. An OCF agent without parameters
 * distinguishes its instances by name, so it has no identity.
 */
export function identityOf({ agent, parameters }: Primitive): string | undefined {
  if (agent === undefined || agent.class === 'stonith') return undefined;
  const pairs = parameters.flatMap((set) => set.pairs.map(({ name = '', value = '' }) => `${name}=${value}`));
  if (pairs.length === 0 && agent.class === 'ocf') return undefined;
  return JSON.stringify([agent.class, agent.provider ?? '', agent.type, ...pairs.toSorted()]);
}
