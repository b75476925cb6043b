/** Health checks for load balancers: whether a resource runs on the queried node. */
import type { ResourceRow, StatusReport } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';

/** Maps the `role` parameter to the roles in the status that satisfy it. */
const roles: Readonly<Record<string, readonly string[]>> = {
  started: ['Started', 'Promoted', 'Unpromoted'],
  promoted: ['Promoted'],
  unpromoted: ['Unpromoted'],
};

interface Place {
  /** The HTTP status code. */
  readonly status: 200 | 404 | 503;
  readonly text: string;
}

export function readWantedRole(written = 'started'): Result<readonly string[], string> {
  const role = Object.hasOwn(roles, written) ? roles[written] : undefined;
  return role === undefined ? fail(`role must be one of: ${Object.keys(roles).join(', ')}`) : ok(role);
}

/**
 * A group runs on a node if all its members do, and a clone if one of its instances does. `known` has the configured
 * ids, because the status omits clones without instances.
 */
export function placeOf(
  { node, resources }: Pick<StatusReport, 'node' | 'resources'>,
  name: string,
  known: readonly string[],
  wanted: readonly string[],
): Place {
  const own = resources.filter(({ id }) => resourceIdOf(id) === name);
  const rows = own.length > 0 ? own : resources.filter(({ within }) => within === name);
  if (rows.length === 0 && !known.includes(name)) return { status: 404, text: `resource ${name} does not exist` };
  const isHere = ({ role, nodes, failed }: ResourceRow): boolean =>
    nodes.includes(node) && wanted.includes(role) && !failed;
  const members = Map.groupBy(rows, ({ id }) => resourceIdOf(id));
  if (rows.length > 0 && [...members.values()].every((instances) => instances.some(isHere))) {
    return { status: 200, text: `${name} runs on ${node}` };
  }
  return { status: 503, text: `${name} does not run on ${node}` };
}
