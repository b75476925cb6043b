/**
 * Executes the steps of a switch or rollback until one manager has the services. All I/O goes through `Port`, so that
 * tests can make any action fail on any node.
 */
import {
  type Attempt,
  nextOfBack,
  nextOfClosing,
  nextOfSwitch,
  phaseTimeoutMs,
  type Phase,
  silent,
  type Step,
  type World,
} from './steps.ts';

export interface Port {
  /** Sends commands to the nodes and returns the resulting state of all of them. */
  poll(orders: Extract<Step, { type: 'orders' }>['orders']): Promise<World>;
  /** Turns Pacemaker's maintenance mode on or off. */
  freeze(isOn: boolean): Promise<void>;
  adopt(): Promise<void>;
  release(): Promise<void>;
  restore(): Promise<void>;
  /** A monotonic time in milliseconds. */
  now(): number;
  sleep(ms: number): Promise<void>;
  /** Reports progress: a new phase, or a change in what the phase is waiting for. */
  reportProgress(phase: Phase, text: string): void;
}

export type Outcome =
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly phase: Phase; readonly reason: string };

const pollIntervalMs = 200;
/** How long to wait for an unresponsive daemon. systemd restarts it after one second, and it then has to rejoin. */
const awaitedMs = 30_000;

export async function drive(next: (world: World) => Step, port: Port): Promise<Outcome> {
  let phase: Phase | undefined;
  let [since, lastReported] = [port.now(), ''];
  let world = await port.poll([]);
  /** When each unresponsive node was first seen not responding. */
  const silentSince = new Map<string, number>();
  for (;;) {
    const step = next({ ...world, awaited: awaitedOf(world, silentSince, port.now()) });
    if (step.type === 'done') return step;
    if (step.type === 'fail') return { type: 'failed', phase: step.phase, reason: step.reason };
    if (step.phase !== phase) [phase, since] = [step.phase, port.now()];
    const text = wordsOf(step);
    if (text !== lastReported) port.reportProgress(step.phase, text);
    lastReported = text;
    if (port.now() - since > phaseTimeoutMs[phase])
      return { type: 'failed', phase, reason: `timed out after ${phaseTimeoutMs[phase] / 1000} s: ${text}` };
    try {
      world = await perform(step, port);
    } catch (error) {
      return { type: 'failed', phase, reason: (error as Error).message };
    }
    const failed = [...world.machines].find(([, facts]) => facts?.problem !== undefined);
    if (failed !== undefined) return { type: 'failed', phase, reason: `${failed[0]}: ${failed[1]?.problem ?? ''}` };
  }
}

function awaitedOf(world: World, since: Map<string, number>, now: number): readonly string[] {
  const names = silent(world);
  for (const name of since.keys()) if (!names.includes(name)) since.delete(name);
  for (const name of names) if (!since.has(name)) since.set(name, now);
  return names.filter((name) => now - (since.get(name) ?? now) < awaitedMs);
}

async function perform(step: Exclude<Step, { type: 'done' | 'fail' }>, port: Port): Promise<World> {
  switch (step.type) {
    case 'orders':
      return await port.poll(step.orders);
    case 'wait':
      await port.sleep(pollIntervalMs);
      break;
    case 'freeze':
      await port.freeze(true);
      break;
    default:
      await port[step.type]();
  }
  return await port.poll([]);
}

function wordsOf(step: Exclude<Step, { type: 'done' | 'fail' }>): string {
  switch (step.type) {
    case 'orders':
      return step.orders.map(({ node, act }) => `${node}: ${describeAction(act)}`).join('; ');
    case 'wait':
      return step.reason;
    case 'freeze':
      return 'putting Pacemaker in maintenance mode; its services keep running';
    case 'adopt':
      return 'adopting the configuration and probing the resources';
    case 'release':
      return 'removing the configuration from Systole; the services keep running';
    case 'restore':
      return 'restoring promotion scores, fail counts and tickets in Pacemaker, and ending its maintenance mode';
  }
}

function describeAction(act: Extract<Step, { type: 'orders' }>['orders'][number]['act']): string {
  switch (act.type) {
    case 'save':
      return "save Pacemaker's CIB";
    case 'unit':
      return `${act.to === 'running' ? 'start' : 'stop'} ${act.unit}`;
    case 'boot':
      return `start ${act.manager === 'systole' ? 'systoled' : 'Pacemaker'} at boot`;
    case 'close':
      return 'mark the saved Pacemaker CIB as outdated';
    case 'forget':
      return 'delete the rollback data';
  }
}

export type SwitchOutcome =
  | { readonly type: 'done' }
  /**
   * `end` is the resulting state: `unchanged`, `back` (rolled back to Pacemaker) or `maintenance` (no manager is
   * active).
   */
  | {
      readonly type: 'failed';
      readonly phase: Phase;
      readonly reason: string;
      readonly end: 'unchanged' | 'back' | 'maintenance';
      /** Why the rollback also failed. */
      readonly backReason?: string;
    };

export async function switchOver(port: Port, attempt: Attempt): Promise<SwitchOutcome> {
  const outcome = await drive((world) => nextOfSwitch(world, attempt), port);
  if (outcome.type === 'done') return outcome;
  const { phase } = outcome;
  if (phase === 'freeze' || phase === 'save') {
    try {
      if (!attempt.wasInMaintenance) await port.freeze(false);
      await drive(nextOfClosing, port);
      return { ...outcome, end: 'unchanged' };
    } catch (error) {
      return { ...outcome, end: 'maintenance', backReason: (error as Error).message };
    }
  }
  // The services are already adopted and in maintenance mode; only the choice of manager at boot remains.
  if (phase === 'boot') return { ...outcome, end: 'maintenance' };
  const back = await drive(nextOfBack, port);
  return back.type === 'done'
    ? { ...outcome, end: 'back' }
    : { ...outcome, end: 'maintenance', backReason: back.reason };
}
