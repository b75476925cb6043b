/**
 * The steps that move a service's directories to a new replicated volume, for a new service or an existing one. Until the last
 * step, the volume can be promoted only on the source node unless it or its disk fails, so a rollback knows where the accepted writes are.
 */
import type { Ownership } from '@systole/api';
import {
  type Change,
  type Cib,
  copyContents,
  declaredSoleCopy,
  soleCopyOf,
  type Volume,
  type VolumeCopy,
  withSoleCopy,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { moveResource } from '@systole/language/edits/placement';
import { setRole } from '@systole/language/edits/resource-meta';
import { withValue } from '@systole/language/model/values';
import { observedRows } from '@systole/pe';
import {
  announced,
  applying,
  areStopped,
  done,
  editing,
  lifting,
  stopAndRemove,
} from '@systole/procedures/driven-steps';
import { askingProbes, type Endpoints, verifyingAddresses } from './reachability.ts';
import { nodesOf } from './copies.ts';
import { disabling, type OutsideCopies, restoring, stopping } from './copies-outside.ts';
import {
  atBest,
  clearingFailures,
  readingLog,
  recordingProblems,
  recovering,
  type Startup,
  starting,
} from './health.ts';
import type { ServiceAction, ServiceRound, ServiceStep } from './memory.ts';
import { changeSteps, checkingChange, removeService, type ServiceChange } from './steps.ts';
import {
  confirmingNewest,
  ending,
  endingRecord,
  exporting,
  importing,
  initializing,
  settingAside,
  type VolumeFiles,
} from './volume-tasks.ts';

export interface VolumeSetup extends VolumeFiles {
  readonly volume: Volume;
  /** The copy on the node that has the data. */
  readonly source: VolumeCopy;
  readonly peer: VolumeCopy;
  readonly parents: readonly Ownership[];
  /** Creates the resources, and the constraint `pin`. */
  readonly change: Change;
  readonly pin: string;
  /** The resources that `change` creates. */
  readonly created: readonly string[];
  /** Includes the volume. */
  readonly startup: Startup;
  readonly endpoints: Endpoints;
  readonly outside: readonly OutsideCopies[];
  /** Present if the cluster already manages the service. */
  readonly existing?: { readonly startup: Startup; readonly isStarted: boolean };
  /** The previous values of the existing service's meta attributes that `change` edits. One without a value was not set. */
  readonly previousMeta?: readonly { readonly id: string; readonly name: string; readonly value?: string }[];
  /** Changes other options of the existing service, once it runs on the volume. If that fails, the volume is rolled back too. */
  readonly next?: ServiceChange;
}

const connectTimeoutMs = 60_000;

/**
 * The synchronization itself can take hours, so it is left to the agent.
 *
 * @param staleMs For this long, `in-sync` may still describe the node's previous disk.
 */
export const awaitingReplication = ({ primitive, port }: Volume, node: string, staleMs = 0): ServiceAction => ({
  text: `waiting for ${node} to begin synchronizing`,
  timeoutMs: connectTimeoutMs,
  decide: ({ state, isOverdue, lasted }) => {
    const report = observedRows(state).find(({ id, nodes }) => id === primitive && nodes.includes(node))?.replication;
    if (report?.state === 'catching-up' || (report?.state === 'in-sync' && lasted('in-sync') >= staleMs)) return done;
    const cause = report?.cause ?? `check that it is online, and that TCP port ${port} is open`;
    return isOverdue ? { ...done, warnings: [`${node} is not synchronizing: ${cause}`] } : undefined;
  },
});

type Copies = Pick<VolumeSetup, 'volume' | 'source' | 'peer' | 'pin'>;

export const withFirstSoleCopy = (cib: Cib, { volume, source }: Pick<Copies, 'volume' | 'source'>): Cib =>
  withSoleCopy(cib, volume, declaredSoleCopy(source.node, 'created'));

/** Whether only the peer has a usable copy. It may be outdated, in which case the record keeps it from being promoted. */
function hasLostSource({ volume, source, peer }: Copies, { cib, state }: ServiceRound): boolean {
  const [own, other] = [source, peer].map(
    ({ node }) =>
      observedRows(state).find(({ id, nodes }) => id === volume.primitive && nodes.includes(node))?.replication,
  );
  const hasFailed = copyContents(own) === 'nothing' && other !== undefined && copyContents(other) === 'all';
  return hasFailed || soleCopyOf(cib, volume)?.node === peer.node;
}

/** Lets the service move to the peer as soon as the source is lost, and then continues with the action. */
const failingOver = (copies: Copies, action: ServiceAction): ServiceAction => ({
  ...action,
  decide: (round) =>
    round.cib.configuration.constraints.some(({ id }) => id === copies.pin) && hasLostSource(copies, round)
      ? { isDone: false, cib: lifting(copies.pin)(round.cib) }
      : action.decide(round),
});

/**
 * A rollback copies the data back from the source's disk. Without that disk, the service keeps its volume. The source's own daemon
 * checks this, so the service is not stopped while that node is offline.
 */
export function needingSource(copies: Copies): ServiceAction {
  const { volume, source, peer } = copies;
  const replace = sh`systole service replace-disk ${volume.name} ${source.node}`;
  const promote = sh`systole service promote ${volume.name} ${peer.node}`;
  // A rollback would also erase an outdated copy, which may be the only one left.
  const causeIn = ({ cib }: ServiceRound): string =>
    soleCopyOf(cib, volume)?.node === source.node
      ? `the disk on ${source.node} has failed, and the copy on ${peer.node} may lack the latest writes, so ${volume.name} keeps its volume. ${ending}. If the service then stays stopped and that disk is lost permanently, accept the loss with: ${promote}`
      : `the copy on ${source.node} is outdated or its disk has failed, so ${volume.name} keeps its volume, and its current data is on ${peer.node}. ${ending}. If the disk has failed, then run: ${replace} DEVICE`;
  return failingOver(copies, {
    text: `checking the copies of ${volume.name}`,
    node: source.node,
    decide: (round) => (hasLostSource(copies, round) ? { cause: causeIn(round) } : done),
  });
}

/** Stops a service that the cluster manages. A rollback starts it where its data is. */
function stoppingExisting({ source, existing }: VolumeSetup): readonly ServiceStep[] {
  if (existing === undefined) return [];
  const { name, primitives, timeoutMs } = existing.startup;
  const text = `stopping ${name}`;
  const stop: ServiceAction['decide'] = ({ cib, state }) => {
    const elsewhere = primitives.flatMap((id) => nodesOf(state, id)).find((node) => node !== source.node);
    if (elsewhere !== undefined) return { cause: `${name} has moved to ${elsewhere}, so its data may have changed` };
    return { ...done, cib: editing((draft) => setRole(draft, [name], 'Stopped'))(cib) };
  };
  const start = (draft: Draft): void => {
    moveResource(draft, name, { node: source.node, at: [], isTemporary: true });
    setRole(draft, [name], 'Started');
  };
  const undo = [
    atBest(clearingFailures(name, primitives)),
    { text: `starting ${name}`, edit: editing(start) },
    atBest(recovering(existing.startup)),
  ];
  const wait: ServiceStep = {
    text,
    isAnnounced: true,
    timeoutMs,
    decide: (round) => (areStopped(round, primitives) ? done : undefined),
  };
  return existing.isStarted
    ? [
        { text, decide: stop },
        { ...wait, undo },
      ]
    : [wait];
}

/** The peer is prepared first, so that the outage depends only on the source node, also during a rollback. */
export function setupSteps(setup: VolumeSetup): readonly ServiceStep[] {
  const { volume, source, peer, parents, change, pin, created, startup, endpoints, outside, existing } = setup;
  const { name, primitives, timeoutMs } = startup;
  const only = (holds: (node: string) => boolean): readonly OutsideCopies[] =>
    outside.map((one) => ({
      ...one,
      running: one.running.filter(holds),
      enabled: one.enabled.filter(holds),
      unused: one.unused.filter(holds),
    }));
  const [here, elsewhere] = [only((node) => node === source.node), only((node) => node !== source.node)];
  const stop = (all: readonly OutsideCopies[]) =>
    all.toReversed().flatMap((copies) => stopping(copies, timeoutMs).map(announced));
  const disable = (all: readonly OutsideCopies[]) => all.flatMap((copies) => disabling(copies));
  const remove = (draft: Draft): void => {
    removeService(draft, created);
    for (const one of setup.previousMeta ?? []) {
      const item = draft.find(one.id);
      if (item !== undefined) draft.update(withValue(item, 'meta', one.name, one.value));
    }
  };
  const resources = [name, volume.clone];
  const removal = stopAndRemove({ resources, primitives, remove, stopTimeoutMs: timeoutMs }).map((action) =>
    endingRecord(volume, action),
  );
  const explain = readingLog(name);
  const isStarted = existing?.isStarted ?? true;
  const start = { text: `starting ${name}`, edit: editing((draft) => setRole(draft, [name], 'Started')) };
  return [
    initializing(volume, peer),
    initializing(volume, source),
    checkingChange(change, restoring(elsewhere)),
    ...disable(elsewhere),
    ...stop(elsewhere),
    settingAside(setup, peer.node, parents),
    checkingChange(change, restoring(here)),
    ...disable(here),
    ...stop(here),
    ...stoppingExisting(setup),
    settingAside(setup, source.node, parents),
    importing(setup, source),
    recordingProblems(name, primitives),
    askingProbes(endpoints),
    {
      text: `starting ${name}`,
      isAnnounced: true,
      edit: (cib) => withFirstSoleCopy(applying(change)(cib), setup),
      ban: { id: pin, node: source.node },
      undo: [
        needingSource(setup),
        ...removal.toSpliced(2, 0, confirmingNewest({ volume, newest: source })),
        exporting(setup, source, false),
      ],
    },
    ...(existing?.isStarted === true ? [start] : []),
    { ...failingOver(setup, starting(isStarted ? startup : { ...startup, primitives: [volume.primitive] })), explain },
    ...(existing === undefined ? [{ ...failingOver(setup, verifyingAddresses(endpoints)), explain }] : []),
    announced(awaitingReplication(volume, peer.node)),
    ...(setup.next === undefined ? [] : changeSteps(setup.next)),
    { text: `starting ${name}`, edit: lifting(pin) },
  ];
}
