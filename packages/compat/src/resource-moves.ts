/** `crm_resource --move`, `--ban` and `--clear`: constraints that say where a resource is wanted for a while. */
import { banId, locationOf, nodeNamedBy, preferId } from '@systole/language/edits/placement';
import { type Constraint, INFINITY, parseDateTime } from '@systole/cib';
import { withoutInstance } from './attributes.ts';
import { durationArgument } from './call/old-arguments.ts';
import {
  changeConfiguration,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
} from './call/command-context.ts';
import { nodesOf } from './resource-settings.ts';

/** Rules have years of four digits. */
const latestEnd = Date.UTC(9999, 0);

/**
 * Moves a resource off a node, or to one. Of a promotable clone that is its promoted instance: the others may stay. Without a
 * node it leaves the one place where it runs (promoted).
 */
export function move(
  context: CommandContext,
  asked: string,
  node: string | undefined,
  kind: 'ban' | 'move',
  { isPromoted, lifetime }: { readonly isPromoted: boolean; readonly lifetime: string | undefined },
): Promise<CommandOutput> | CommandOutput {
  const span = lifetime === undefined ? undefined : durationArgument(lifetime);
  if (span?.ok === false) return failure(exitCodes.usage, `crm_resource: --lifetime: ${span.error}`);
  const until = span === undefined ? undefined : Math.min(context.wall + span.value, latestEnd);
  const resource = withoutInstance(asked);
  const all = nodesOf(context, resource);
  const promoted = all.filter((one) => one.isPromoted);
  const isRole = isPromoted || (promoted.length === 1 && (node === undefined || kind === 'move'));
  const role = isRole ? { role: 'Promoted' as const } : {};
  const [from, ...more] = isRole ? promoted : all;
  if (node === undefined && (from === undefined || more.length > 0)) {
    return failure(exitCodes.usage, `${resource} does not run on just one node: use --node`);
  }
  const where = node ?? from?.node ?? '';
  const isWanted = kind === 'move' && node !== undefined;
  const id = isWanted ? preferId(resource) : banId(resource, where);
  const score = isWanted ? INFINITY : -INFINITY;
  const what = isWanted ? `move ${resource} to ${where}` : `ban ${resource} from ${where}`;
  // Who is wanted on a node is not banned there any longer.
  const obsolete = new Set(isWanted ? [id, banId(resource, where)] : [id]);
  return changeConfiguration(context, what, (configuration) => ({
    ...configuration,
    constraints: [
      ...configuration.constraints.filter((one) => !obsolete.has(one.id)),
      locationOf(id, { id: resource }, where, score, until, role),
    ],
  }));
}

interface Clearing {
  /** Of all resources, and on all nodes, where none is named. */
  readonly resource: string | undefined;
  readonly node: string | undefined;
  readonly isExpiredOnly: boolean;
}

export function clear(
  context: CommandContext,
  { resource: asked, node, isExpiredOnly }: Clearing,
): Promise<CommandOutput> {
  const resource = asked === undefined ? undefined : withoutInstance(asked);
  const isMeant = (one: Constraint): boolean => {
    if (one.kind !== 'location') return false;
    const name = resource ?? one.resource ?? '';
    if (one.id !== preferId(name) && !one.id.startsWith(banId(name, ''))) return false;
    if (node !== undefined && nodeNamedBy(one) !== node) return false;
    const ends = one.rules
      .flatMap(({ expressions }) => expressions)
      .flatMap((each) => (each.type === 'date' && each.operation === 'lt' ? [each.end ?? ''] : []));
    return (
      !isExpiredOnly || ends.some((end) => (parseDateTime(end, context.timeZone) ?? Infinity) <= context.wall / 1000)
    );
  };
  return changeConfiguration(context, `clear ${resource ?? 'expired moves and bans'}`, (configuration) => ({
    ...configuration,
    constraints: configuration.constraints.filter((one) => !isMeant(one)),
  }));
}
