/**
 * Ends the standby of a drain that has left a service stopped. The command that drains the node does the same, but it may
 * have been killed, and no service must stay stopped because of that.
 */
import { type Cib, withProcedure } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import { outagesIn } from './outages.ts';

/** The CIB with `node` online again and its procedure failed; undefined if there is no need. The cluster must be idle. */
export function withoutFailedDrain(cib: Cib, node: string, at: Epoch, timeZone: string): Cib | undefined {
  if (cib.status.procedure?.node !== node) return undefined;
  const { restoresOnline, ...procedure } = cib.status.procedure;
  const { services = '', remains } = procedure.data ?? {};
  if (restoresOnline !== true || services === '' || remains !== undefined) return undefined;
  const stopped = outagesIn(cib, [], at, timeZone)?.down.filter((name) => services.split(' ').includes(name)) ?? [];
  if (stopped.length === 0) return undefined;
  const nodes = cib.configuration.nodes.map((one) => {
    if (one.name !== node) return one;
    const attributes = one.attributes.map((set) => ({
      ...set,
      pairs: set.pairs.filter(({ name }) => name !== 'standby'),
    }));
    return { ...one, attributes };
  });
  const failure = `${stopped.join(', ')} did not start on another node, so ${node} is no longer in standby`;
  return withProcedure({ ...cib, configuration: { ...cib.configuration, nodes } }, { ...procedure, failure });
}
