/**
 * What comes next when services change their manager: from Pacemaker to this cluster (`nextOfSwitch`), or back (`nextOfBack`).
 * Both decide from what is found now, so that each command can be given again wherever it was interrupted: what is done
 * already is skipped. Nothing here acts, waits or knows the time.
 *
 * Between the two managers lies maintenance: neither starts, stops nor fences anything. Pacemaker is stopped only when its CIB
 * is kept on every machine, and started only when this cluster's configuration is empty again.
 */
import type { OldUnit, TakeoverAct, TakeoverFacts, TakeoverOrder } from '@systole/api';

export interface World {
  /** Members of this cluster, by name; undefined: its daemon does not answer. */
  readonly machines: ReadonlyMap<string, TakeoverFacts | undefined>;
  /** Of those that do not answer: who may do so in a moment, since a daemon that dies is started again. */
  readonly awaited?: readonly string[];
  /** The old cluster as it answers here; absent where it does not. */
  readonly old?: OldCluster;
  /** Corosync still has a controller of Pacemaker among its members, though all machines that answer have stopped theirs. */
  readonly hasStrayController?: boolean;
  /** This cluster has the old one's configuration. */
  readonly isAdopted: boolean;
}

export interface OldCluster {
  readonly isInMaintenance: boolean;
  /** What it has not ended yet, in words. */
  readonly waitsFor?: string;
  /** Its attributes and tickets are those that this cluster had; false until they have been set. */
  readonly isRestored?: boolean;
}

/** In the order in which a switch goes through them. */
export type Phase = 'freeze' | 'save' | 'stop' | 'adopt' | 'boot' | 'release' | 'start' | 'restore';

export type Step =
  /** Machines are to do something. */
  | { readonly type: 'orders'; readonly phase: Phase; readonly orders: readonly TakeoverOrder[] }
  /** The old cluster goes into maintenance. */
  | { readonly type: 'freeze'; readonly phase: 'freeze' }
  /** This cluster takes over the configuration that was kept, and what was known of running services. */
  | { readonly type: 'adopt'; readonly phase: 'adopt' }
  /** This cluster forgets the configuration; what it knows of running services is kept for the old one. */
  | { readonly type: 'release'; readonly phase: 'release' }
  /** The old cluster gets attributes and tickets, then its maintenance ends, unless it was in maintenance before. */
  | { readonly type: 'restore'; readonly phase: 'restore' }
  | { readonly type: 'wait'; readonly phase: Phase; readonly reason: string }
  | { readonly type: 'fail'; readonly phase: Phase; readonly reason: string }
  | { readonly type: 'done' };

/** In a phase nothing may take longer. */
export const patienceMs: Readonly<Record<Phase, number>> = {
  freeze: 60_000,
  save: 30_000,
  stop: 180_000, // what Debian's unit of Corosync gives sbd, and more than Pacemaker takes in maintenance
  adopt: 300_000,
  boot: 60_000,
  release: 60_000,
  start: 180_000,
  restore: 120_000,
};

type Machines = readonly (readonly [string, TakeoverFacts])[];

const present = ({ machines }: World): Machines =>
  [...machines].flatMap(([name, facts]) => (facts === undefined ? [] : [[name, facts] as const]));

/** Machines whose daemon does not answer. */
export const silent = ({ machines }: World): readonly string[] =>
  [...machines].flatMap(([name, facts]) => (facts === undefined ? [name] : []));

/** What nobody was asked to do on a machine stays undone there, so that all are waited for as long as they may come back. */
function waitForSilent({ awaited = [] }: World, phase: Phase): Step | undefined {
  if (awaited.length === 0) return undefined;
  return { type: 'wait', phase, reason: `the daemon of the new cluster does not answer on ${awaited.join(', ')}` };
}

const namesOf = (machines: Machines): string => machines.map(([name]) => name).join(', ');

/** An act for each of these machines. */
const order = (phase: Phase, machines: Machines, act: TakeoverAct): Step => ({
  type: 'orders',
  phase,
  orders: machines.map(([node]) => ({ node, act })),
});

export interface Attempt {
  /** Its name: a CIB that an earlier one has kept is old news. */
  readonly run: string;
  /** The old cluster was in maintenance before it. */
  readonly wasInMaintenance: boolean;
}

export function nextOfSwitch(world: World, attempt: Attempt): Step {
  const machines = present(world);
  const unsaved = machines.filter(([, { saved }]) => saved?.run !== attempt.run);
  // Nothing is stopped before all have kept the CIB, and nothing is adopted before all is stopped.
  const hasBegun =
    world.isAdopted || (unsaved.length === 0 && machines.some(([, { units }]) => units.pacemaker !== 'running'));
  const silence = waitForSilent(world, hasBegun ? 'stop' : 'freeze');
  if (silence !== undefined) return silence;
  if (machines.length === 0)
    return { type: 'fail', phase: hasBegun ? 'boot' : 'freeze', reason: 'no daemon of the new cluster answers' };
  if (!hasBegun) {
    const step = beforeStop(world, machines, unsaved, attempt);
    if (step !== undefined) return step;
  }
  return (
    towards('stopped', 'stop', machines, 'pacemaker') ??
    waitForStray(world) ??
    towards('stopped', 'stop', machines, 'corosync-qdevice') ??
    towards('stopped', 'stop', machines, 'corosync') ??
    afterStop(world, machines)
  );
}

/** Without the others' Corosync that machine would lose quorum: sbd would reset it, or with `two_node` it would act alone. */
function waitForStray(world: World): Step | undefined {
  if (world.hasStrayController !== true) return undefined;
  const where = silent(world).join(', ') || 'a machine that is no node of the new cluster';
  return { type: 'wait', phase: 'stop', reason: `Pacemaker still runs where systoled does not answer: ${where}` };
}

/** Whatever fails here has changed nothing but the old cluster's maintenance. Undefined: Pacemaker may be stopped. */
function beforeStop(world: World, machines: Machines, unsaved: Machines, attempt: Attempt): Step | undefined {
  const fail = (reason: string): Step => ({ type: 'fail', phase: 'freeze', reason });
  const missing = silent(world);
  if (missing.length > 0) return fail(`the daemon of the new cluster does not answer on ${missing.join(', ')}`);
  const closed = machines.filter(([, { isOpen }]) => !isOpen);
  if (closed.length > 0) return fail(`no takeover has begun on ${namesOf(closed)}: systole takeover begin`);
  const stopped = machines.filter(([, { units }]) => units.pacemaker !== 'running');
  if (stopped.length > 0) return fail(`Pacemaker does not run on ${namesOf(stopped)}: nobody can tell what runs there`);
  const { old } = world;
  if (old === undefined) return fail('Pacemaker does not answer on this machine');
  if (!old.isInMaintenance) return { type: 'freeze', phase: 'freeze' };
  if (old.waitsFor !== undefined) return { type: 'wait', phase: 'freeze', reason: old.waitsFor };
  return unsaved.length === 0 ? undefined : order('save', unsaved, { type: 'save', ...attempt });
}

function afterStop(world: World, machines: Machines): Step {
  if (!world.isAdopted) return { type: 'adopt', phase: 'adopt' };
  const others = machines.filter(([, { boot }]) => boot !== 'systole');
  return others.length > 0 ? order('boot', others, { type: 'boot', manager: 'systole' }) : { type: 'done' };
}

/** Brings a unit there on all machines before anything else happens; undefined once it is. */
function towards(to: 'running' | 'stopped', phase: Phase, machines: Machines, unit: OldUnit): Step | undefined {
  const others = machines.filter(([, { units }]) => units[unit] !== to);
  const resting = others.filter(([, { units }]) => units[unit] !== 'moving');
  if (resting.length > 0) return order(phase, resting, { type: 'unit', unit, to });
  return others.length === 0
    ? undefined
    : { type: 'wait', phase, reason: `${unit} is not ${to} yet on ${namesOf(others)}` };
}

/** Machines whose daemon does not answer are left out: the old cluster judges them, as it does with any that is missing. */
export function nextOfBack(world: World): Step {
  const machines = present(world);
  const silence = waitForSilent(world, 'start');
  if (silence !== undefined) return silence;
  if (world.isAdopted) return { type: 'release', phase: 'release' };
  const others = machines.filter(([, { boot }]) => boot !== 'pacemaker');
  if (others.length > 0) return order('boot', others, { type: 'boot', manager: 'pacemaker' });
  const voting = machines.filter(([, { saved }]) => saved?.enabled.includes('corosync-qdevice') === true);
  return (
    towards('running', 'start', machines, 'corosync') ??
    towards('running', 'start', voting, 'corosync-qdevice') ??
    towards('running', 'start', machines, 'pacemaker') ??
    afterStart(world, machines)
  );
}

/**
 * What was kept of Pacemaker's cluster is old as soon as that goes on. A later switch must not take it for its own, should it
 * find Pacemaker stopped somewhere.
 */
function closing(machines: Machines): Step {
  const open = machines.filter(([, { saved }]) => saved !== undefined);
  return open.length === 0 ? { type: 'done' } : order('restore', open, { type: 'close' });
}

/** After a switch that has stopped nothing. */
export const nextOfClosing = (world: World): Step => closing(present(world));

function afterStart({ old }: World, machines: Machines): Step {
  if (old === undefined) return { type: 'wait', phase: 'start', reason: 'Pacemaker does not answer yet' };
  if (old.isRestored === true) return closing(machines);
  if (old.waitsFor !== undefined) return { type: 'wait', phase: 'restore', reason: old.waitsFor };
  return { type: 'restore', phase: 'restore' };
}
