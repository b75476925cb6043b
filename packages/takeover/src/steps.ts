/**
 * Decides the next step of a switch from Pacemaker to Systole (`nextOfSwitch`) or of a rollback (`nextOfBack`). Both
 * decide from the observed state alone and skip completed steps, so an interrupted command can simply be run again.
 * This module does no I/O and has no clock.
 *
 * The handover happens in maintenance mode, in which neither manager starts, stops or fences anything. Pacemaker is
 * stopped only after its CIB is saved on every node, and started only after Systole's configuration is empty again.
 */
import type { OldUnit, PacemakerAct, TakeoverFacts } from '@systole/api';

export interface World {
  /** The state of each member by name; undefined if its daemon is not responding. */
  readonly machines: ReadonlyMap<string, TakeoverFacts | undefined>;
  /** The unresponsive nodes that are still worth waiting for, because a crashed daemon is restarted. */
  readonly awaited?: readonly string[];
  /** Pacemaker's state as seen from this node; absent if it is not responding. */
  readonly old?: OldCluster;
  /** Whether Corosync still lists a Pacemaker controller although all responding nodes have stopped theirs. */
  readonly hasStrayController?: boolean;
  /** Whether Systole has adopted Pacemaker's configuration. */
  readonly isAdopted: boolean;
}

export interface OldCluster {
  readonly isInMaintenance: boolean;
  /** A description of Pacemaker's unfinished work, if any. */
  readonly waitsFor?: string;
  /** Whether Systole's attributes and tickets have been restored in Pacemaker. */
  readonly isRestored?: boolean;
}

/** The phases of a switch, followed by those of a rollback, in order. */
export type Phase = 'freeze' | 'save' | 'stop' | 'adopt' | 'boot' | 'release' | 'start' | 'restore';

export type Step =
  /** Send commands to nodes. */
  | {
      readonly type: 'orders';
      readonly phase: Phase;
      readonly orders: readonly { readonly node: string; readonly act: PacemakerAct }[];
    }
  /** Put Pacemaker in maintenance mode. */
  | { readonly type: 'freeze'; readonly phase: 'freeze' }
  /** Import the saved configuration and runtime state into Systole. */
  | { readonly type: 'adopt'; readonly phase: 'adopt' }
  /** Remove the configuration from Systole, saving its runtime state for Pacemaker. */
  | { readonly type: 'release'; readonly phase: 'release' }
  /**
   * Restore attributes and tickets in Pacemaker, then end its maintenance mode unless that was on before the switch.
   */
  | { readonly type: 'restore'; readonly phase: 'restore' }
  | { readonly type: 'wait'; readonly phase: Phase; readonly reason: string }
  | { readonly type: 'fail'; readonly phase: Phase; readonly reason: string }
  | { readonly type: 'done' };

/** The timeout of each phase. */
export const phaseTimeoutMs: Readonly<Record<Phase, number>> = {
  freeze: 60_000,
  save: 30_000,
  stop: 180_000, // the time that Debian's Corosync unit allows sbd, and more than Pacemaker needs in maintenance mode
  adopt: 300_000,
  boot: 60_000,
  release: 60_000,
  start: 180_000,
  restore: 120_000,
};

type Machines = readonly (readonly [string, TakeoverFacts])[];

const present = ({ machines }: World): Machines =>
  [...machines].flatMap(([name, facts]) => (facts === undefined ? [] : [[name, facts] as const]));

/** Returns the nodes whose daemon is not responding. */
export const silent = ({ machines }: World): readonly string[] =>
  [...machines].flatMap(([name, facts]) => (facts === undefined ? [name] : []));

/** Waits for unresponsive nodes while they may still return, because a step that skips a node is never made up for. */
function waitForUnresponsive({ awaited = [] }: World, phase: Phase): Step | undefined {
  if (awaited.length === 0) return undefined;
  return { type: 'wait', phase, reason: `systoled is not responding on ${awaited.join(', ')}` };
}

const namesOf = (machines: Machines): string => machines.map(([name]) => name).join(', ');

/** Builds a step that runs the same action on each of the given nodes. */
const order = (phase: Phase, machines: Machines, act: PacemakerAct): Step => ({
  type: 'orders',
  phase,
  orders: machines.map(([node]) => ({ node, act })),
});

export interface Attempt {
  /** Identifies the attempt. A CIB saved by an earlier attempt is stale. */
  readonly run: string;
  /** Whether Pacemaker was in maintenance mode before the attempt. */
  readonly wasInMaintenance: boolean;
}

export function nextOfSwitch(world: World, attempt: Attempt): Step {
  const machines = present(world);
  const unsaved = machines.filter(([, { saved }]) => saved?.run !== attempt.run);
  // Nothing is stopped until all nodes have saved the CIB, and nothing is adopted until everything is stopped.
  const hasBegun =
    world.isAdopted || (unsaved.length === 0 && machines.some(([, { units }]) => units.pacemaker !== 'running'));
  const silence = waitForUnresponsive(world, hasBegun ? 'stop' : 'freeze');
  if (silence !== undefined) return silence;
  if (machines.length === 0)
    return { type: 'fail', phase: hasBegun ? 'boot' : 'freeze', reason: 'systoled is not responding on any node' };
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

/**
 * Keeps Corosync running while Pacemaker is still active on some node. That node would otherwise lose quorum: sbd would
 * reset it or, with `two_node`, it would act alone.
 */
function waitForStray(world: World): Step | undefined {
  if (world.hasStrayController !== true) return undefined;
  const where = silent(world).join(', ') || 'a machine that is not in the new cluster';
  return {
    type: 'wait',
    phase: 'stop',
    reason: `Pacemaker is still running where systoled is not responding: ${where}`,
  };
}

/**
 * The steps before Pacemaker is stopped. A failure here has changed only its maintenance mode. Returns undefined once
 * it can be stopped.
 */
function beforeStop(world: World, machines: Machines, unsaved: Machines, attempt: Attempt): Step | undefined {
  const fail = (reason: string): Step => ({ type: 'fail', phase: 'freeze', reason });
  const missing = silent(world);
  if (missing.length > 0) return fail(`systoled is not responding on ${missing.join(', ')}`);
  const closed = machines.filter(([, { isOpen }]) => !isOpen);
  if (closed.length > 0)
    return fail(`the takeover has not been started on ${namesOf(closed)}; run systole takeover begin there`);
  const stopped = machines.filter(([, { units }]) => units.pacemaker !== 'running');
  if (stopped.length > 0)
    return fail(`Pacemaker is not running on ${namesOf(stopped)}, so the state of the resources there is unknown`);
  const { old } = world;
  if (old === undefined) return fail('Pacemaker is not responding on this machine');
  if (!old.isInMaintenance) return { type: 'freeze', phase: 'freeze' };
  if (old.waitsFor !== undefined) return { type: 'wait', phase: 'freeze', reason: old.waitsFor };
  return unsaved.length === 0 ? undefined : order('save', unsaved, { type: 'save', ...attempt });
}

function afterStop(world: World, machines: Machines): Step {
  if (!world.isAdopted) return { type: 'adopt', phase: 'adopt' };
  const others = machines.filter(([, { boot }]) => boot !== 'systole');
  return others.length > 0 ? order('boot', others, { type: 'boot', manager: 'systole' }) : { type: 'done' };
}

/** Brings a systemd unit to the given state on all nodes. Returns undefined once that is done. */
function towards(to: 'running' | 'stopped', phase: Phase, machines: Machines, unit: OldUnit): Step | undefined {
  const others = machines.filter(([, { units }]) => units[unit] !== to);
  const resting = others.filter(([, { units }]) => units[unit] !== 'moving');
  if (resting.length > 0) return order(phase, resting, { type: 'unit', unit, to });
  return others.length === 0
    ? undefined
    : { type: 'wait', phase, reason: `waiting for ${unit} to be ${to} on ${namesOf(others)}` };
}

/** Unresponsive nodes are skipped. Pacemaker then handles them like any other missing node. */
export function nextOfBack(world: World): Step {
  const machines = present(world);
  const silence = waitForUnresponsive(world, 'start');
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
 * Invalidates the saved state, which is stale once Pacemaker resumes. Otherwise a later switch that finds Pacemaker
 * stopped on some node could mistake it for its own.
 */
function closing(machines: Machines): Step {
  const open = machines.filter(([, { saved }]) => saved !== undefined);
  return open.length === 0 ? { type: 'done' } : order('restore', open, { type: 'close' });
}

/** Cleans up after a switch that failed before stopping anything. */
export const nextOfClosing = (world: World): Step => closing(present(world));

function afterStart({ old }: World, machines: Machines): Step {
  if (old === undefined) return { type: 'wait', phase: 'start', reason: 'waiting for Pacemaker to respond' };
  if (old.isRestored === true) return closing(machines);
  if (old.waitsFor !== undefined) return { type: 'wait', phase: 'restore', reason: old.waitsFor };
  return { type: 'restore', phase: 'restore' };
}
