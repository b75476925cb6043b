/**
 * Live migration of virtual machines. The hypervisors copy a running machine and switch over at one instant, some time
 * before the agent exits. Until then the copy on the target is paused and does not count as running. If the agent is
 * killed, the switchover has either happened or is aborted.
 */
import { exitCode } from '@systole/ra';
import type { AgentProcess } from './agent-process.ts';
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between, pick, share } from '../../determinism/random-choices.ts';
import type { Definition, Services } from './services.ts';

/** Possible copy durations. */
const copiesMs = [200, 800, 3000, 10_000, 20_000] as const;

/** The prefix of the stop reason of a service that continues on the migration target. */
export const migratedTo = 'migrated to';

export interface HypervisorParts {
  readonly seed: number;
  readonly events: EventQueue;
  readonly services: Services;
  /** Returns undefined for an unknown name. */
  readonly machineOf: (name: string) => number | undefined;
  /** Whether the machine has power and is not paused. */
  readonly isAwake: (machine: number) => boolean;
  /** The machine's boot count. */
  readonly bootsOf: (machine: number) => number;
}

/** A run of `migrate_to` or `migrate_from`. */
export interface MigrationRun {
  readonly machine: number;
  readonly definition: Definition;
  /** The name of the other machine, as passed to the agent. */
  readonly target: string | undefined;
  readonly fails: boolean;
  /** The sequence number of this run. */
  readonly count: number;
  /** The copy duration, if the fault plan specifies one. */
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
    let state: 'copying' | 'moved' | 'aborted' = wasRunning && to !== undefined ? 'copying' : 'aborted';
    const switchOver = (): void => {
      if (state !== 'copying') return;
      // Abort if the service was stopped meanwhile, if either machine is down or paused, or if the target has rebooted
      // and lost the copy.
      const isStillRunning = running?.state === 'started' && services.on(machine, definition) === running;
      if (to === undefined || !isStillRunning || !isAwake(machine) || !isAwake(to) || bootsOf(to) !== boots) {
        state = 'aborted';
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
    if (!isCutShort) events.after(copyMs, switchOver);
    return {
      durationMs: copyMs + between(1, 800, seed, 'lingers', ...names),
      ignoresTerm: false,
      end: () =>
        state === 'moved' && !fails
          ? { code: exitCode.ok, reason: '' }
          : { code: exitCode.generic, reason: wasRunning ? 'migration failed' : 'not running on this node' },
      interrupt: () => {
        if (share(seed, 'copyKilled', ...names) < 0.5) switchOver();
        if (state === 'copying') state = 'aborted';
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
          : { code: exitCode.generic, reason: 'the migrated machine has not arrived' },
      interrupt: () => undefined,
    };
  }
}
