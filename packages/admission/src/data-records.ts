/** Refuses a change that loses the record of where a service's data is, or that declares local data without it. */
import {
  allPrimitives,
  type Configuration,
  dataNodesOf,
  resourcesWithin,
  traitsOf,
  unconditionalValues,
} from '@systole/cib';
import { listed, sh } from '@systole/kernel';
import { isCorrected, type LostRecord, lostRecords } from '@systole/language/draft/data-records';
import { error, suspicious, type Violation } from './lint/violation.ts';
import type { ChangeSource } from './volumes.ts';

export function dataRecordViolations(
  before: Configuration,
  after: Configuration,
  source?: ChangeSource,
): readonly Violation[] {
  const lost = lostRecords(before, after, source?.earlier?.()).filter((one) => !isCorrected(one, after));
  const violations =
    source?.origin.type === 'service'
      ? lost.flatMap(otherDataFrom)
      : [...withoutClone(before, after), ...withoutDataNode(before, after), ...lost.map(lossOf)];
  // The members of a group share one record, and the strictest refusal counts.
  const ordered = violations.toSorted((a, b) => Number(a.override === undefined) - Number(b.override === undefined));
  return [...new Map(ordered.map((one) => [one.id, one])).values()];
}

function placeText({ top, record, given, isRemoved }: LostRecord): string {
  const effect = given?.node === undefined ? 'let it start on another node' : `run it on ${given.node}`;
  return `${top.id} ${isRemoved ? 'last had' : 'has'} its data on ${record.node ?? ''}, and this change would ${effect} without that data`;
}

/** A restore is always forced, so no override moves a service away from its node. */
function lossOf(lost: LostRecord): Violation {
  const { top, primitive, record, given, isRemoved } = lost;
  if (record.node === undefined || record.node === given?.node)
    return suspicious(
      ['data.mountsLost', top.id],
      `${primitive.id} has its data in ${listed(record.mounts)}, and this change would let it start on an empty mount point`,
      `keep "meta data-mounts=${record.mounts.join(':')}", or use --force if the data has moved`,
    );
  const alternative = isRemoved
    ? '"meta data-storage=none" if it does not need that data'
    : given?.node === undefined
      ? `declare that it needs no local data: ${sh`systole service set ${top.id} --no-data`}`
      : `give that data up: ${sh`systole service abandon-data ${top.id} ${given.node}`}`;
  const storage = record.declared === undefined ? '' : ` data-storage=${record.declared}`;
  return error(
    ['data.nodeLost', top.id],
    placeText(lost),
    `write "meta data-node=${record.node}${storage}", or ${alternative}`,
  );
}

/** `service add` may choose a node by itself, without knowing of the removed service. */
function otherDataFrom(lost: LostRecord): readonly Violation[] {
  const { top, record, given, isRemoved } = lost;
  if (!isRemoved || record.node === undefined || (given?.node ?? record.node) === record.node) return [];
  return [
    suspicious(
      ['data.nodeChanged', top.id],
      placeText(lost),
      `use ${sh`--data-from ${record.node}`}, or give that data up with --force`,
    ),
  ];
}

/** Deleting a clone keeps its primitive. A database's server would then run alone, on any node, with whatever copy that has. */
function withoutClone(before: Configuration, after: Configuration): readonly Violation[] {
  const uncloned = allPrimitives(after.resources.filter(({ kind }) => kind !== 'clone'));
  const servers = uncloned.filter(({ agent }) => traitsOf(agent).database !== undefined).map(({ id }) => id);
  return before.resources.flatMap((top) => {
    if (top.kind !== 'clone' || !servers.includes(top.member.id)) return [];
    return error(
      ['data.uncloned', top.id],
      `${top.id} is a replicated database, and without its clone, ${top.member.id} could run on an outdated copy`,
      `to remove the database, run: ${sh`systole service remove ${top.id}`}`,
    );
  });
}

/** Each instance of a clone or bundle has its own data. */
function withoutDataNode(before: Configuration, after: Configuration): readonly Violation[] {
  const existing = new Set(allPrimitives(before.resources).map(({ id }) => id));
  const homes = dataNodesOf(after);
  return after.resources.flatMap((top) => {
    if (top.kind === 'clone' || top.kind === 'bundle') return [];
    if (allPrimitives([top]).some(({ id }) => existing.has(id) || homes.has(id))) return [];
    const metas = [...resourcesWithin(top).map(({ meta }) => meta), after.resourceDefaults];
    if (!metas.some((meta) => unconditionalValues(meta).get('data-storage') === 'local')) return [];
    return suspicious(
      ['data.noNode', top.id],
      `${top.id} has data-storage=local, and could start on a node without its data`,
      'name the node that has the data: meta data-node=NODE',
    );
  });
}
