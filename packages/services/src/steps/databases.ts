/** The steps that add a database, or change its nodes or its replication. The agents copy the data afterwards. */
import { type Change, type Cib, copyKeepersOf, copyRecordOf, withCopyRecord, withFirstCopy } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { withValue } from '@systole/language/model/values';
import type { ServerHandover } from '@systole/procedures/database-task';
import {
  announced,
  applying,
  done,
  isSettled,
  type Situation,
  type Step,
  stopAndRemove,
} from '@systole/procedures/driven-steps';
import type { Task } from '@systole/procedures/task';
import { type CopyRecord, emptyCopyRecord, lastPrimaryOf, withCopyState, withRejoin } from '@systole/ra/copy-record';
import { nodesOf, problemsOf } from './copies.ts';
import { restored } from './restoring.ts';
import { isServing } from './serving.ts';
import { removeService } from './steps.ts';

/** Takes the stand-alone server of one node away from systemd. */
export interface Handover {
  readonly node: string;
  readonly tasks: readonly { readonly text: string; readonly task: Task }[];
  /** Undoes all of them. */
  readonly restore: Task;
  /** Its agent replaces the data only on request. */
  readonly needsRejoin?: boolean;
}

interface Creation {
  /** Creates the resources, and allows them only on the primary. */
  readonly change: Change;
  readonly tops: readonly string[];
  readonly ids: readonly string[];
  readonly addresses: readonly string[];
  /** The cluster properties that it adds. */
  readonly properties: readonly string[];
  /** `former` is the record of an earlier database with the same name. Absent if `change` declares the first copy itself. */
  readonly record?: { readonly former: CopyRecord };
}

export interface DatabaseChange {
  readonly name: string;
  /** The ID of the primitive. */
  readonly resource: string;
  readonly primary: string;
  readonly creation?: Creation;
  readonly handovers: readonly Handover[];
  /** The standbys that join or leave an existing database. */
  readonly members?: { readonly added: readonly string[]; readonly removed: readonly string[] };
  /** The primitive of a new `read-ip`. The change is undone unless that starts. */
  readonly readAddress?: string;
  /** Gives the database its definition. */
  readonly change: Change;
}

/** Saving, or loading, a large data set. */
const serverTimeoutMs = 600_000;

export const coreHandover = (node: string, input: ServerHandover): Handover => ({
  node,
  tasks: [
    { text: `preparing and stopping the stand-alone server on ${node}`, task: { name: 'database-hand-over', input } },
  ],
  restore: { name: 'database-restore', input },
});

export function handoverSteps({ node, tasks, restore }: Handover): readonly Step[] {
  const limits = { node, timeoutMs: serverTimeoutMs };
  const undo = [{ text: 'restoring the stand-alone server', task: restore, ...limits }];
  return tasks.map((one, index) => announced({ ...one, ...limits, ...(index === 0 && { undo }) }));
}

function removeDatabase(draft: Draft, resource: string, { ids, properties }: Creation): void {
  removeService(draft, ids);
  for (const item of draft.items) {
    // An agent notes there since when its primary has had no standby.
    if (item.kind === 'node') draft.update(withValue(item, 'attributes', `${resource}-alone-since`, undefined));
    if (item.kind !== 'options') continue;
    const pairs = item.value.pairs.filter(({ name = '' }) => !properties.includes(name));
    if (pairs.length === item.value.pairs.length) continue;
    if (pairs.length === 0) draft.remove([item.id]);
    else draft.update({ ...item, value: { ...item.value, pairs } });
  }
}

export function creationSteps(
  { resource, primary, handovers }: Pick<DatabaseChange, 'resource' | 'primary' | 'handovers'>,
  creation: Creation,
): readonly Step[] {
  const { change, tops, addresses, record } = creation;
  const standbys = handovers.flatMap(({ node }) => (node === primary ? [] : node));
  const removal = stopAndRemove({
    resources: tops,
    primitives: [resource, ...addresses],
    remove: (draft) => removeDatabase(draft, resource, creation),
  });
  const restore = (cib: Cib): Cib => withCopyRecord(cib, resource, record?.former ?? emptyCopyRecord);
  return [
    ...handovers.filter(({ node }) => node === primary).flatMap(handoverSteps),
    {
      text: 'creating the resources',
      edit: (cib) =>
        record ? withFirstCopy(applying(change)(cib), resource, primary, standbys) : applying(change)(cib),
      undo: [...removal, { text: 'restoring the record of current copies', edit: restore }],
    },
    {
      text: 'waiting for the cluster to start the primary',
      isAnnounced: true,
      until: (situation, procedure) => isServing(situation, procedure, { resource, addresses }, primary),
      timeoutMs: serverTimeoutMs,
    },
  ];
}

/** A node that joins or leaves is not current, whatever it once was. An election finds that out by itself. */
function withMembers(cib: Cib, { resource, primary, handovers, members }: DatabaseChange): Cib {
  const record = copyRecordOf(cib, resource);
  const { added = [], removed = [] } = members ?? {};
  if (removed.length > 0 && (lastPrimaryOf(record) ?? primary) !== primary)
    throw new Error(`${primary} is no longer the primary, so no standby was removed; see "systole status"`);
  const rejoining = handovers.flatMap(({ node, needsRejoin }) => (needsRejoin === true ? node : []));
  const moved = [...added, ...removed].filter((node) => record.copies[node] !== 'held');
  if (copyKeepersOf(cib.configuration).get(resource) !== 'assignment' || moved.length + rejoining.length === 0)
    return cib;
  const outdated = moved.reduce((before, node) => withCopyState(before, node, 'outdated'), record);
  return withCopyRecord(cib, resource, rejoining.reduce(withRejoin, outdated));
}

/** The cluster may seem idle before it has seen the change. */
const noticeMs = 2000;

const startingReadAddress = (name: string, id: string): Step => ({
  text: `starting the read address of ${name}`,
  decide: (round) => {
    if (!isSettled(round, [id]) || round.lasted('idle') < noticeMs) return undefined;
    if (nodesOf(round.state, id).length > 0) return done;
    const [problem] = problemsOf(round.state, [id]);
    return problem && { cause: `the read address of ${name} ${problem.what} on ${problem.node}: ${problem.reason}` };
  },
});

/** The standbys are admitted together and last, because their servers cannot be restored once a copy has begun. */
export function databaseSteps(input: DatabaseChange): readonly Step[] {
  const { name, primary, creation, handovers, change, readAddress } = input;
  return [
    ...(creation === undefined ? [] : creationSteps(input, creation)),
    ...handovers.filter(({ node }) => node !== primary).flatMap(handoverSteps),
    {
      text: `updating the nodes and the settings of ${name}`,
      edit: (cib) => withMembers(applying(change)(cib), input),
      ...(readAddress !== undefined && {
        undo: [{ text: 'restoring the configuration', decide: ({ cib }: Situation) => restored(cib, change) }],
      }),
    },
    ...(readAddress === undefined ? [] : [startingReadAddress(name, readAddress)]),
  ];
}
