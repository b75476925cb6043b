/** `crm_resource --move`, `--ban` and `--clear`. */
import { addDuration, type Constraint, parseDateTime } from '@systole/cib';
import { banId, banResource, moveResource, type Placement, placementsOf } from '@systole/language/edits/placement';
import { type Instance, type Node, topOf } from '@systole/pe';
import { durationArgument } from '../call/arguments.ts';
import { changeDraft } from '../call/change.ts';
import { type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { dateWithOffset } from '../call/dates.ts';
import { activeNodesOf, type CallAbout, changeOptions, isPromoted, type Output, type ResourceCall } from './call.ts';

/** Dates in rules have four-digit years. */
const latestEnd = Date.UTC(9999, 0);

const isoDuration =
  /^P(?=.*\d)(?:(?<years>\d{1,4})Y)?(?:(?<months>\d{1,5})M)?(?:(?<weeks>\d{1,5})W)?(?:(?<days>\d{1,6})D)?(?:T(?:(?<hours>\d{1,7})H)?(?:(?<minutes>\d{1,9})M)?(?:(?<seconds>\d{1,9})S)?)?$/;

/** The role and the expiry time that `--promoted` and `--lifetime` ask for. */
function placementOf({ args, context }: ResourceCall, isPromotedRole: boolean): Placement | CommandOutput {
  const role = isPromotedRole ? 'Promoted' : 'Started';
  const lifetime = args.value('lifetime');
  if (lifetime === undefined) return { role };
  // Months and years have no fixed length, so an ISO 8601 duration is added on the calendar.
  const units = isoDuration.exec(lifetime)?.groups;
  const end = units && addDuration(Math.floor(context.wall / 1000), units, context.timeZone);
  if (end !== undefined) return { role, until: Math.min(end * 1000, latestEnd) };
  const span = durationArgument(lifetime);
  if (!span.ok) return failure(exitCodes.usage, `--lifetime: ${span.error}`);
  return { role, until: Math.min(context.wall + span.value, latestEnd) };
}

const promotedNodes = (resource: Instance): readonly Node[] =>
  resource.isPromotable && resource.kind === 'clone' ? resource.children.filter(isPromoted).flatMap(activeNodesOf) : [];

function notice({ args, context }: ResourceCall, { until }: Placement, ...lines: readonly string[]): CommandOutput {
  const expiry =
    until === undefined
      ? []
      : [`The constraint expires at ${dateWithOffset(Math.floor(until / 1000), context.timeZone)}`];
  return args.has('quiet') ? success() : success(...expiry, ...lines);
}

/** The constraints that a move or ban creates. */
interface Relocation {
  readonly id: string;
  readonly isPromotedRole: boolean;
  readonly preferred?: Node;
  readonly banned: readonly Node[];
  readonly remarks?: readonly string[];
}

function relocate(
  call: CallAbout,
  command: string,
  { id, isPromotedRole, preferred, banned, remarks = [] }: Relocation,
): Output {
  const placement = placementOf(call, isPromotedRole);
  if ('code' in placement) return placement;
  const warnings = banned.flatMap(({ name }) => [
    `WARNING: the new constraint '${banId(id, name)}' bans ${id} from ${name}.`,
    `\t${id} cannot ${isPromotedRole ? 'be promoted' : 'run'} on ${name}, even if no other node is left, until the constraint is removed with --clear.`,
  ]);
  return changeDraft(call.context, changeOptions(call, command), (draft) => {
    if (preferred !== undefined) moveResource(draft, id, { ...placement, node: preferred.name, at: [] });
    for (const { name } of banned) banResource(draft, id, { ...placement, node: name });
    return notice(call, placement, ...remarks, ...warnings);
  });
}

const sole = (nodes: readonly Node[]): Node | undefined => (nodes.length === 1 ? nodes[0] : undefined);

export function ban(call: CallAbout): Output {
  const { resource } = call;
  const id = resource.configId;
  const active = activeNodesOf(resource);
  const node = call.node ?? sole(active) ?? sole(promotedNodes(resource));
  return node === undefined
    ? failure(exitCodes.usage, `${id} is active on ${active.length} nodes; specify the node with --node`)
    : relocate(call, `ban ${id} from ${node.name}`, { id, isPromotedRole: call.args.has('promoted'), banned: [node] });
}

/** What a move applies to: the promoted role of the enclosing clone, or else the resource as it was named. */
function subjectOf({ args, resource }: CallAbout): { id: string; isPromotedRole: boolean; nodes: readonly Node[] } {
  const top = topOf(resource, false);
  if (args.has('promoted') && top.isPromotable)
    return { id: top.configId, isPromotedRole: true, nodes: promotedNodes(top) };
  const promoted = promotedNodes(resource);
  return {
    id: resource.configId,
    isPromotedRole: false,
    nodes: promoted.length > 0 ? promoted : activeNodesOf(resource),
  };
}

/** Prefers the given node; `--force` also bans the node that the resource leaves. Without a node, a move is a ban. */
export function move(call: CallAbout): Output {
  const { args, node, resource } = call;
  if (node === undefined) return ban(call);
  const { id, isPromotedRole, nodes } = subjectOf(call);
  if (nodes.length > 1 && resource.kind !== 'clone' && !isPromotedRole)
    return failure(exitCodes.multiple, `${id} is active on several nodes; use --ban to move it away from one of them`);
  const [origin, isForced] = [sole(nodes), args.has('force')];
  if (origin === node && !isForced)
    return failure(exitCodes.exists, `${id} is already on ${node.name}; use --force to keep it there`);
  return relocate(call, `move ${id} to ${node.name}`, {
    id,
    isPromotedRole,
    preferred: node,
    banned: isForced && origin !== undefined && origin !== node ? [origin] : [],
    remarks: args.has('promoted') && !isPromotedRole ? [`${id} has no promoted role, so --promoted has no effect`] : [],
  });
}

export function clear(call: ResourceCall): Output {
  const { args, context, resource, node } = call;
  const isExpiredOnly = args.has('expired');
  if (resource === undefined && !isExpiredOnly) return failure(exitCodes.usage, 'specify the resource with --resource');
  // As in Pacemaker, the role is a filter only together with --expired.
  const isPromotedOnly = args.has('promoted') && isExpiredOnly;
  const hasExpired = (constraint: Constraint): boolean =>
    constraint.kind === 'location' &&
    (!isPromotedOnly || [constraint, ...constraint.rules].some(({ role }) => role === 'Promoted')) &&
    constraint.rules
      .flatMap(({ expressions }) => expressions)
      .some(
        (one) =>
          one.type === 'date' &&
          one.operation === 'lt' &&
          (parseDateTime(one.end ?? '', context.timeZone) ?? Infinity) * 1000 <= context.wall,
      );
  return changeDraft(
    context,
    changeOptions(call, `clear ${resource?.configId ?? 'expired moves and bans'}`),
    (draft) => {
      const { constraints } = context.cib.configuration;
      const resources =
        resource === undefined
          ? constraints.flatMap((one) => (one.kind === 'location' ? (one.resource ?? []) : []))
          : [resource.configId];
      const found = new Set(
        [...new Set(resources)].flatMap((id) => [
          ...placementsOf(draft, id, node?.name),
          ...(args.has('force') && !isExpiredOnly
            ? placementsOf(draft, id).filter((one) => !one.startsWith(banId(id, '')))
            : []),
        ]),
      );
      const ids = constraints
        .filter((one) => found.has(one.id) && (!isExpiredOnly || hasExpired(one)))
        .map(({ id }) => id);
      draft.remove(ids);
      return notice(call, {}, ...ids.toSorted().map((id) => `Removing constraint: ${id}`));
    },
  );
}
