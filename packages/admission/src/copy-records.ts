/**
 * Guards the records of which copy of a volume or a database is current. A wrong one lets the cluster promote an outdated copy, so only
 * the agent and the commands that are made for it write them. No override applies, because restoring a backup always uses one.
 */
import {
  allPrimitives,
  type AttributeSet,
  type Configuration,
  isSoleCopyForced,
  type Origin,
  type Primitive,
  soleCopyId,
  soleCopyOf,
  type Volume,
  volumesOf,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { recordProperty } from '@systole/ra/replication/record';
import { error, type Violation } from './lint/violation.ts';
import { isOwnVolume, serviceCommand } from './volumes.ts';

/** Pacemaker's tools give a change their own origin only if an agent has called them, or if it alters no record. */
export function copyRecordViolations(old: Configuration, next: Configuration, origin: Origin): readonly Violation[] {
  const volumes = volumesOf(next).filter((volume) => !isOwnVolume([old, next], volume, origin));
  // An undo keeps whatever an agent has written, so it reverts only an operator's decision.
  const mayAlterDatabases = origin.type === 'attribute' || origin.type === 'undo';
  return [
    ...volumes.flatMap((volume) => volumeRecordChange(old, next, volume, origin)),
    ...(mayAlterDatabases ? [] : databaseRecordChanges(old, next)),
  ];
}

/** Whether only an agent may make this change with Pacemaker's tools. */
export const altersCopyRecord = (old: Configuration, next: Configuration): boolean =>
  old !== next && copyRecordViolations(old, next, { type: 'other' }).length > 0;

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

/** The agent creates, renews and deletes the record. It never transfers it, and never turns it into a permission to promote an outdated copy. */
function isAgentStep(old: Configuration, next: Configuration, volume: Volume, origin: Origin): boolean {
  if (origin.type !== 'cibadmin' || (isSoleCopyForced(next, volume) && !isSoleCopyForced(old, volume))) return false;
  const [from, to] = [soleCopyOf(old, volume), soleCopyOf(next, volume)];
  return (
    from === to ||
    (from === undefined && origin.action === 'create') ||
    (to === undefined && origin.action === 'delete')
  );
}

function volumeRecordChange(
  old: Configuration,
  next: Configuration,
  volume: Volume,
  origin: Origin,
): readonly Violation[] {
  const { name } = volume;
  if (contentOf(old, name) === contentOf(next, name) || isAgentStep(old, next, volume, origin)) return [];
  const id = soleCopyId(name);
  const advice = `${contentOf(old, name) === undefined ? 'leave it out' : 'keep it unchanged'}; to promote an outdated copy, run: ${serviceCommand(next, volume, 'promote')} NODE`;
  return [refusal('volume.record', id, `the constraint ${id}`, `the only current copy of ${name}`, advice)];
}

const valuesIn = (sets: readonly AttributeSet[], name: string): readonly string[] =>
  sets.flatMap(({ pairs }) => pairs).flatMap((pair) => (pair.name === name ? (pair.value ?? '') : []));

/** With `rep_mode`, `ocf:heartbeat:pgsql` keeps the record, and its manual has the operator edit it. */
const keepsOwnRecord = ({ agent, parameters }: Primitive): boolean =>
  agent?.provider === 'systole' && valuesIn(parameters, 'rep_mode').length === 0;

/** A database that the change creates or deletes has no copies to protect. */
function databaseRecordChanges(old: Configuration, next: Configuration): readonly Violation[] {
  if (old.nodes === next.nodes && old.options === next.options) return [];
  const existing = new Set(allPrimitives(old.resources).map(({ id }) => id));
  return allPrimitives(next.resources)
    .filter((primitive) => existing.has(primitive.id) && keepsOwnRecord(primitive))
    .flatMap(({ id, agent }) => (agent?.type === 'pgsql' ? dataStatusChanges : propertyChange)(old, next, id));
}

/** The other values either forbid a promotion, or are the operator's explicit `FORCED`. */
const currentStatuses = new Set(['LATEST', 'STREAMING|SYNC']);

function dataStatusChanges(old: Configuration, next: Configuration, id: string): readonly Violation[] {
  const attribute = `${id}-data-status`;
  return next.nodes.flatMap(({ name, attributes }) => {
    const before = valuesIn(old.nodes.find((one) => one.name === name)?.attributes ?? [], attribute);
    if (!valuesIn(attributes, attribute).some((value) => currentStatuses.has(value) && !before.includes(value)))
      return [];
    return refusal(
      'database.record',
      name,
      `the attribute ${attribute} of ${name}`,
      'whether that node has every acknowledged transaction',
      `keep it unchanged; to promote an outdated copy, run on its node: systole postgresql promote`,
    );
  });
}

function propertyChange(old: Configuration, next: Configuration, id: string): readonly Violation[] {
  const property = recordProperty(id);
  if (valuesIn(old.options, property).join('\n') === valuesIn(next.options, property).join('\n')) return [];
  const advice = `keep it unchanged; to promote an outdated copy, run: systole node attribute NODE set ${sh`${`${id}-data-status`}`} FORCED`;
  return [refusal('database.record', id, `the property ${property}`, `the current copies of ${id}`, advice)];
}
