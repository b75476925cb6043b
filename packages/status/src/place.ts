/** Whether a resource runs on the node that is asked: what load balancers want to know. */
import { baseOf } from '@systole/diagnostics/troubles/names';
import type { ResourceRow, StatusReport } from '@systole/api';
import { fail, ok, type Result } from '@systole/kernel';

/** In the spelling of the status. */
const roles: Readonly<Record<string, readonly string[]>> = {
  started: ['Started', 'Promoted', 'Unpromoted'],
  promoted: ['Promoted'],
  unpromoted: ['Unpromoted'],
};

interface Place {
  /** As HTTP says it. */
  readonly status: 200 | 404 | 503;
  readonly text: string;
}

export function readWantedRole(written = 'started'): Result<readonly string[], string> {
  const role = Object.hasOwn(roles, written) ? roles[written] : undefined;
  return role === undefined ? fail(`role is ${Object.keys(roles).join(', ')}`) : ok(role);
}

/**
 * A group runs where all that is in it does; a clone where one of its instances does. `known`: what is configured, since the
 * status leaves out clones that have no instances.
 */
export function placeOf(
  { node, resources }: Pick<StatusReport, 'node' | 'resources'>,
  name: string,
  known: readonly string[],
  wanted: readonly string[],
): Place {
  const own = resources.filter(({ id }) => baseOf(id) === name);
  const rows = own.length > 0 ? own : resources.filter(({ within }) => within === name);
  if (rows.length === 0 && !known.includes(name)) return { status: 404, text: `there is no resource ${name}` };
  const isHere = ({ role, nodes, failed }: ResourceRow): boolean =>
    nodes.includes(node) && wanted.includes(role) && !failed;
  const members = Map.groupBy(rows, ({ id }) => baseOf(id));
  if (rows.length > 0 && [...members.values()].every((instances) => instances.some(isHere))) {
    return { status: 200, text: `${name} runs on ${node}` };
  }
  return { status: 503, text: `${name} does not run on ${node}` };
}
