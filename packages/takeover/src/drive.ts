/**
 * Goes from step to step until services have their new manager, or their old one again. What acts is given to it (`Port`), so
 * that tests let each act fail on each machine.
 */
import {
  type Attempt,
  nextOfBack,
  nextOfClosing,
  nextOfSwitch,
  patienceMs,
  type Phase,
  silent,
  type Step,
  type World,
} from './steps.ts';

export interface Port {
  /** Has machines carry out the orders, and tells how all are then. */
  look(orders: Extract<Step, { type: 'orders' }>['orders']): Promise<World>;
  /** The old cluster goes into maintenance, or out of it. */
  freeze(isOn: boolean): Promise<void>;
  adopt(): Promise<void>;
  release(): Promise<void>;
  restore(): Promise<void>;
  /** Milliseconds, of any clock that goes on. */
  now(): number;
  sleep(ms: number): Promise<void>;
  /** A phase begins, or what it waits for is something else now. */
  tell(phase: Phase, text: string): void;
}

export type Outcome =
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly phase: Phase; readonly reason: string };

const lookAgainMs = 200;
/** So long after its last answer a daemon may come back: systemd starts it again after a second, and it has to join. */
const awaitedMs = 30_000;

export async function drive(next: (world: World) => Step, port: Port): Promise<Outcome> {
  let phase: Phase | undefined;
  let [since, told] = [port.now(), ''];
  let world = await port.look([]);
  /** When each of those that do not answer was first found so. */
  const silentSince = new Map<string, number>();
  for (;;) {
    const step = next({ ...world, awaited: awaitedOf(world, silentSince, port.now()) });
    if (step.type === 'done') return step;
    if (step.type === 'fail') return { type: 'failed', phase: step.phase, reason: step.reason };
    if (step.phase !== phase) [phase, since] = [step.phase, port.now()];
    const text = wordsOf(step);
    if (text !== told) port.tell(step.phase, text);
    told = text;
    if (port.now() - since > patienceMs[phase])
      return { type: 'failed', phase, reason: `${text}, after ${patienceMs[phase] / 1000} s` };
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
      return await port.look(step.orders);
    case 'wait':
      await port.sleep(lookAgainMs);
      break;
    case 'freeze':
      await port.freeze(true);
      break;
    default:
      await port[step.type]();
  }
  return await port.look([]);
}

function wordsOf(step: Exclude<Step, { type: 'done' | 'fail' }>): string {
  switch (step.type) {
    case 'orders':
      return step.orders.map(({ node, act }) => `${node}: ${actInWords(act)}`).join('; ');
    case 'wait':
      return step.reason;
    case 'freeze':
      return 'Pacemaker goes into maintenance: its services run on, and nobody touches them';
    case 'adopt':
      return 'this cluster takes over the configuration, and looks what runs';
    case 'release':
      return 'this cluster forgets the configuration; services run on';
    case 'restore':
      return 'Pacemaker gets promotion scores, fail counts and tickets, and its maintenance ends';
  }
}

function actInWords(act: Extract<Step, { type: 'orders' }>['orders'][number]['act']): string {
  switch (act.type) {
    case 'save':
      return "keep Pacemaker's CIB";
    case 'unit':
      return `${act.to === 'running' ? 'start' : 'stop'} ${act.unit}`;
    case 'boot':
      return `${act.manager === 'systole' ? 'systoled' : 'Pacemaker'} starts at boot`;
    case 'close':
      return "Pacemaker's CIB that was kept is old";
    case 'forget':
      return 'delete what was kept';
  }
}

export type SwitchOutcome =
  | { readonly type: 'done' }
  /** `end`: where that has led. `unchanged`: all is as before; `back`: Pacemaker runs again; `maintenance`: nobody acts. */
  | {
      readonly type: 'failed';
      readonly phase: Phase;
      readonly reason: string;
      readonly end: 'unchanged' | 'back' | 'maintenance';
      /** Why the way back has failed as well. */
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
  // Services are found and in maintenance: what is left is which manager starts at boot.
  if (phase === 'boot') return { ...outcome, end: 'maintenance' };
  const back = await drive(nextOfBack, port);
  return back.type === 'done'
    ? { ...outcome, end: 'back' }
    : { ...outcome, end: 'maintenance', backReason: back.reason };
}
