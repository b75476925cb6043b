/**
 * Guards the records of which copy of a volume or a database is current. A wrong one lets the cluster promote an outdated copy, so only
 * the agent and the commands that are made for it write them. No override applies, because restoring a backup always uses one.
 */
import {
  type Cib,
  copyKeepersOf,
  currentCopies,
  isEqual,
  nodesWith,
  recordInConfiguration,
  type Configuration,
  type Origin,
  soleCopyId,
  volumesOf,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { error, suspicious, type Violation } from './lint/violation.ts';
import { isOwnVolume, serviceCommand } from './volumes.ts';

const refusal = (code: string, id: string, what: string, fact: string, advice: string): Violation =>
  error([code, id], `this change would alter ${what}, in which the cluster records ${fact}`, advice);

/** What the policy engine and the agent read in the record. It follows a clone that is renamed. */
function contentOf(configuration: Configuration, name: string): string | undefined {
  const record = configuration.constraints.find(({ id }) => id === soleCopyId(name));
  if (record?.kind !== 'location') return record?.kind;
  const clone = volumesOf(configuration).find((one) => one.name === name)?.clone;
  const rules = record.rules.map(({ id, role, score, expressions }) => [
    [id, role, score],
    expressions.map((one) => (one.type === 'attribute' ? [one.id, one.attribute, one.operation, one.value] : one.type)),
  ]);
  return JSON.stringify([record.resource === clone, rules]);
}

/**
 * Only for feature set 16, which keeps the record of a volume in a constraint. Until the conversion, the route for the records and the
 * volume's own commands write it. Afterwards, it would have no effect.
 */
export function recordConstraintViolations(before: Cib, after: Cib, origin: Origin): readonly Violation[] {
  const [old, next] = [before.configuration, after.configuration];
  return volumesOf(next).flatMap((volume) => {
    const { name } = volume;
    const [id, from, to] = [soleCopyId(name), contentOf(old, name), contentOf(next, name)];
    const isAllowed =
      before.status.copies === undefined
        ? (origin.type === 'attribute' && origin.name === id) || isOwnVolume([old, next], volume, origin)
        : to === undefined;
    if (from === to || isAllowed) return [];
    const advice = `${from === undefined ? 'leave it out' : 'keep it unchanged'}; to promote an outdated copy, run: ${serviceCommand(next, volume, 'promote')} NODE`;
    return refusal('volume.record', id, `the constraint ${id}`, `the only current copy of ${name}`, advice);
  });
}

/** No edit of the configuration reaches the status, but the API accepts changes of both. A new database declares its first copy. */
export function statusRecordViolations(before: Cib, after: Cib, origin: Origin): readonly Violation[] {
  const [old, next] = [before.status.copies, after.status.copies];
  if (old === next || origin.type === 'service') return [];
  const isNew = (id: string): boolean =>
    copyKeepersOf(after.configuration).has(id) && !copyKeepersOf(before.configuration).has(id);
  const isAllowed = old && next && Object.keys({ ...old, ...next }).every((id) => old[id] === next[id] || isNew(id));
  const advice = 'leave it out; to promote an outdated copy, run: systole service promote NAME NODE';
  return isAllowed === true
    ? []
    : [refusal('database.record', 'status', 'status.copies', 'which copies are current', advice)];
}

/** Only for feature set 16, which keeps the records of databases in the configuration. */
export function configuredRecordViolations(before: Cib, after: Cib, origin: Origin): readonly Violation[] {
  const [old, next] = [before.configuration, after.configuration];
  if (origin.type === 'undo' || (old.nodes === next.nodes && old.options === next.options)) return [];
  return [...copyKeepersOf(next).keys()].flatMap((id) => {
    const [from, to] = [recordInConfiguration(old, id), recordInConfiguration(next, id)];
    const advice = `leave it out; to promote an outdated copy, run: ${sh`systole service promote ${id}`} NODE`;
    if (before.status.copies !== undefined)
      return nodesWith(to.requests, 'promote').some((node) => from.requests[node] !== 'promote')
        ? suspicious(['database.record', id], `the attribute ${id}-data-status no longer has any effect`, advice)
        : [];
    // An undo keeps whatever an agent has written, and an outdated copy is only ever forced.
    const isAltered =
      currentCopies(to).some((node) => from.copies[node] !== to.copies[node]) || !isEqual(from.details, to.details);
    const mayAlter = origin.type === 'attribute' || origin.type === 'service' || !copyKeepersOf(old).has(id);
    return isAltered && !mayAlter
      ? refusal('database.record', id, 'the attribute or property', `the current copies of ${id}`, advice)
      : [];
  });
}
