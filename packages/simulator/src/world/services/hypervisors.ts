/**
 * Live migration of virtual machines: the hypervisors copy one while it runs, and hand it over at an instant, some time before
 * the agent that asked for it has ended. Until then the copy at the target is paused, and is none. A hypervisor whose agent was
 * killed has either handed over by then, or gives up.
 */
import { exitCode } from '@systole/ra';
import type { AgentProcess } from './agent-process.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, pick, share } from '../../determinism/random-choices.ts';
import type { Definition, Services } from './services.ts';

/** How long copying takes. */
const copiesMs = [200, 800, 3000, 10_000, 20_000] as const;

/** Why a service ends where it was: it goes on at the target. */
export const migratedTo = 'migrated to';

export interface HypervisorParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly services: Services;
  /** Undefined for a name that no machine has. */
  readonly machineOf: (name: string) => number | undefined;
  /** It has power, and does not stand still. */
  readonly isAwake: (machine: number) => boolean;
  /** How often it has booted. */
  readonly bootsOf: (machine: number) => number;
}

/** A run of `migrate_to` or `migrate_from`. */
export interface MigrationRun {
  readonly machine: number;
  readonly definition: Definition;
  /** The other machine's name, as the agent is told. */
  readonly target: string | undefined;
  readonly fails: boolean;
  /** How many there were before. */
  readonly count: number;
  /** How long copying takes, if the plan says so. */
  readonly copyMs?: number | undefined;
}

export class Hypervisors {
  readonly #parts: HypervisorParts;

  constructor(parts: HypervisorParts) {
    this.#parts = parts;
  }

  send({ machine, definition, target = '', fails, count, copyMs: plannedMs }: MigrationRun): AgentProcess {
    const { seed, events, services, machineOf, isAwake, bootsOf } = this.#parts;
    const names = [machine, definition.instance, count] as const;
    const to = machineOf(target);
    const running = services.on(machine, definition);
    const wasRunning = running?.state === 'started';
    const boots = to === undefined ? 0 : bootsOf(to);
    let state: 'copying' | 'moved' | 'given up' = wasRunning && to !== undefined ? 'copying' : 'given up';
    const handOver = (): void => {
      if (state !== 'copying') return;
      // It was stopped meanwhile, or one of the machines is gone or stands still; a copy does not survive a boot of its target.
      const isThere = running?.state === 'started' && services.on(machine, definition) === running;
      if (to === undefined || !isThere || !isAwake(machine) || !isAwake(to) || bootsOf(to) !== boots) {
        state = 'given up';
        return;
      }
      state = 'moved';
      const { isFailed } = running;
      services.set(machine, definition, 'stopped', `${migratedTo} ${target}`);
      services.set(to, definition, 'started', 'migrated here');
      const arrived = services.on(to, definition);
      if (arrived !== undefined) arrived.isFailed = isFailed;
    };
    const copyMs = plannedMs ?? pick(copiesMs, seed, 'copy', ...names) + between(0, 200, seed, 'copyMore', ...names);
    const isCutShort = fails && share(seed, 'copyFails', ...names) < 0.5;
    if (!isCutShort) events.after(copyMs, handOver);
    return {
      durationMs: copyMs + between(1, 800, seed, 'lingers', ...names),
      ignoresTerm: false,
      end: () =>
        state === 'moved' && !fails
          ? { code: exitCode.ok, reason: '' }
          : { code: exitCode.generic, reason: wasRunning ? 'it could not be migrated' : 'it does not run here' },
      interrupt: () => {
        if (share(seed, 'copyKilled', ...names) < 0.5) handOver();
        if (state === 'copying') state = 'given up';
      },
    };
  }

  receive({ machine, definition, fails, count }: MigrationRun): AgentProcess {
    const { seed, services } = this.#parts;
    return {
      durationMs: between(20, 400, seed, 'receives', machine, definition.instance, count),
      ignoresTerm: false,
      end: () =>
        !fails && services.on(machine, definition) !== undefined
          ? { code: exitCode.ok, reason: '' }
          : { code: exitCode.generic, reason: 'it has not arrived' },
      interrupt: () => undefined,
    };
  }
}
