/** The resources whose agents maintain a record of current copies. */
import { traitsOf } from '@systole/ra/traits';
import type { Configuration } from '../model/configuration.ts';
import type { Primitive } from '../model/resources.ts';
import { allPrimitives } from '../configuration/primitives.ts';
import { unconditionalValues } from '../options/read.ts';

/**
 * `election`: the servers compare their positions, within the limits of the record. `assignment`: the primary assigns each node a state,
 * and that alone decides.
 */
export type CopyProtocol = 'election' | 'assignment';

/** With `rep_mode`, `ocf:heartbeat:pgsql` keeps its own record. */
function protocolOf({ agent, parameters }: Primitive): CopyProtocol | undefined {
  const { database, usesReplicationCore } = traitsOf(agent);
  if (database === undefined || unconditionalValues(parameters).has('rep_mode')) return undefined;
  return usesReplicationCore ? 'election' : 'assignment';
}

const known = new WeakMap<Configuration['resources'], ReadonlyMap<string, CopyProtocol>>();

/** By the ID of the primitive. */
export const copyKeepersOf = ({ resources }: Configuration): ReadonlyMap<string, CopyProtocol> =>
  known.getOrInsertComputed(
    resources,
    () =>
      new Map(
        allPrimitives(resources).flatMap((primitive) => {
          const protocol = protocolOf(primitive);
          return protocol === undefined ? [] : [[primitive.id, protocol] as const];
        }),
      ),
  );
