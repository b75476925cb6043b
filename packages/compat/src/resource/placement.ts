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
export function placementOf(
  { args, context }: ResourceCall,
  isPromotedRole = args.has('promoted'),
): Placement | CommandOutput {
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

function notice({ args, context }: ResourceCall, { until }: Placement, ...lines: readonly string[]): CommandOutput { throw new Error('REWRITE'); }

export function ban(call: CallAbout): Output { throw new Error('REWRITE'); }

export function move(call: CallAbout): Output { throw new Error('REWRITE'); }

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
