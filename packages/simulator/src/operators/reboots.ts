/**
 * `systole node reboot`: the command on each machine and the daemons' part of it, both driven by the shipped state machine. After
 * the faults, the commands are killed and the operator cancels whatever still holds the turn.
 */
import type { StandbyProblem } from '@systole/api';
import { type Cib, diff, type Procedure as Turn, withQuorum } from '@systole/cib';
import type { ClusterFacts } from '@systole/procedures/obstacles';
import { finishPhase, phaseOf, postponement } from '@systole/procedures/reboot/phases';
import { advanceReboot, factsNeeded } from '@systole/procedures/reboot/reboot';
import { failProcedure } from '@systole/procedures/record';
import { TurnWaiter } from '@systole/procedures/reboot/turn-waiter';
import { cancel } from '@systole/procedures/cancel';
import type { RebootCommand } from '../plan/operator-command.ts';
import type { Machine } from '../world/machines/machine.ts';
import { type Procedure, runProcedure, sleep } from './procedure.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

const SHELL_POLL_MS = 500;
const DAEMON_TICK_MS = 1000;
const TIMEOUT_MS = 40_000;

export class Reboots {
  readonly #parts: TerminalParts;
  /** The boot in which each running command was started, by run id. */
  readonly #clients = new Map<string, number>();
  /** Machines whose standby check fails. */
  readonly #broken = new Set<number>();
  #isStarted = false;
  #isQuiet = false;

  constructor(parts: TerminalParts) {
    this.#parts = parts;
  }

  get unfinished(): string | undefined {
    const holds = this.#isStarted && this.#parts.daemons.all.some(([, { cib }]) => cib?.status.procedure !== undefined);
    return holds ? 'cancelling the reboot' : undefined;
  }

  command(command: RebootCommand): void {
    const { machines, events } = this.#parts;
    if (!this.#isStarted) for (const machine of machines.all) runProcedure(this.#daemon(machine));
    this.#isStarted = true;
    const machine = machines.get(command.node);
    const runId = `reboot of ${machine.name} at ${events.now}`;
    this.#clients.set(runId, machine.boots);
    if (command.killedAfterMs !== undefined) events.after(command.killedAfterMs, () => this.#clients.delete(runId));
    runProcedure(this.#shell(machine, runId, command));
  }

  quiesce(): void {
    this.#isQuiet = true;
    this.#clients.clear();
  }

  #isAlive(runId: string, { boots, power }: Machine): boolean {
    return this.#clients.get(runId) === boots && power === 'on';
  }

  #factsOn(machine: Machine, needsLoss: (facts: ClusterFacts) => boolean): ClusterFacts | undefined {
    const terminal = new Terminal(this.#parts, machine.id);
    const seen = machine.isPaused ? undefined : terminal.seen;
    if (seen === undefined) return undefined;
    const isIdle = seen.isIdle && seen.status.quorate;
    const standbyProblems = [...this.#broken].map((id): StandbyProblem => ({
      kind: 'command',
      resource: '',
      primitives: seen.status.resources.map(({ rsc }) => rsc),
      node: this.#parts.machines.get(id).name,
      text: 'the check fails',
      fix: '',
    }));
    const facts = {
      cib: withQuorum(seen.cib, seen.status.quorate),
      present: { now: seen.wall, timeZone: 'UTC' },
      isIdle,
      standbyProblems,
    };
    return { ...facts, loss: isIdle && needsLoss(facts) ? terminal.lossOf(machine.name)?.problems : undefined };
  }

  #commit(machine: Machine, before: Cib, after: Cib): Procedure<boolean> {
    const { node = machine.name, step = 'finished', failure = step } = after.status.procedure ?? {};
    const command = `reboot of ${node}: ${failure}`;
    return new Terminal(this.#parts, machine.id).request(command, {
      type: 'change',
      change: diff(before, after),
      user: 'root',
      command,
    });
  }

  *#daemon(machine: Machine): Procedure {
    const { events, daemons } = this.#parts;
    for (; ; yield* sleep(events, DAEMON_TICK_MS)) {
      const running = daemons.of(machine.id);
      const procedure = running?.cib?.status.procedure;
      if (procedure?.kind !== 'reboot' || running?.quorum !== 'held') continue;
      const isOwn = procedure.node === machine.name;
      const isDc = running.dc === machine.name;
      if (this.#isQuiet && isDc) {
        yield* new Terminal(this.#parts, machine.id).command('cluster cancel', (run) => cancel(run, procedure));
        continue;
      }
      if (isOwn || isDc) yield* this.#advance(machine, procedure);
    }
  }

  *#advance(machine: Machine, procedure: Turn): Procedure {
    const isOwn = procedure.node === machine.name;
    const facts = this.#factsOn(machine, (seen) => isOwn && factsNeeded(seen, procedure) === 'absence');
    if (facts === undefined) return;
    const checked = factsNeeded(facts, procedure) === 'checks' ? facts.standbyProblems : undefined;
    const problems = checked?.filter(({ node }) => node === machine.name);
    const own = { bootId: String(machine.boots), isClientAlive: this.#isAlive(procedure.runId, machine), problems };
    const next = advanceReboot(facts, isOwn ? own : undefined);
    if (next !== undefined) yield* this.#commit(machine, facts.cib, next);
  }

  *#shell(machine: Machine, runId: string, command: RebootCommand): Procedure {
    if (yield* this.#takeTurn(machine, runId)) yield* this.#follow(machine, runId, command);
    this.#clients.delete(runId);
  }

  *#takeTurn(machine: Machine, runId: string): Procedure<boolean> {
    const { events, see } = this.#parts;
    const identity = { runId, node: machine.name, user: 'root', command: 'node reboot', client: runId };
    const request = {
      ...identity,
      timeoutMs: TIMEOUT_MS,
      bootId: String(machine.boots),
      isForced: false,
      hasUpdate: true,
    };
    const waiter = new TurnWaiter(request, machine.wall());
    for (; this.#isAlive(runId, machine); yield* sleep(events, SHELL_POLL_MS)) {
      const facts = this.#factsOn(machine, ({ cib }) => waiter.needsAnalysis(cib));
      if (facts === undefined) continue;
      if (facts.cib.status.procedure?.runId === runId) return true;
      const decision = waiter.decide(facts);
      if (decision.type === 'commit') yield* this.#commit(machine, facts.cib, decision.cib);
      if (decision.type !== 'giveUp') continue;
      see({ type: 'answered', machine: machine.id, text: request.command, problem: decision.reason });
      break;
    }
    return false;
  }

  *#follow(machine: Machine, runId: string, { updateMs, update }: RebootCommand): Procedure {
    const { events, see } = this.#parts;
    const updateFailure = update === 'fails' ? 'the command failed' : undefined;
    let isUpdated = false;
    for (; this.#isAlive(runId, machine); yield* sleep(events, SHELL_POLL_MS)) {
      const cib = this.#factsOn(machine, () => false)?.cib;
      if (cib === undefined) continue;
      const { procedure } = cib.status;
      if (procedure?.runId !== runId || procedure.failure !== undefined) return;
      if (phaseOf(procedure) === 'rebooting') return yield* this.#reboot(machine);
      if (phaseOf(procedure) !== 'updating') continue;
      const failure = isUpdated ? updateFailure : postponement(procedure);
      if (isUpdated || failure !== undefined) {
        const next = failure
          ? failProcedure(cib, procedure, failure)
          : finishPhase(cib, procedure, 'machine', machine.wall());
        yield* this.#commit(machine, cib, next);
        continue;
      }
      see({
        type: 'reboot',
        machine: machine.id,
        step: update === 'works' ? 'update' : 'bad update',
        failsChecks: update === 'breaks',
      });
      if (update === 'breaks') this.#broken.add(machine.id);
      yield* sleep(events, updateMs);
      isUpdated = true;
    }
  }

  /** systemd stops the daemon gracefully first. */
  *#reboot(machine: Machine): Procedure {
    const { events, daemons, machines, see } = this.#parts;
    const { id, boots } = machine;
    const number = daemons.of(id)?.number;
    see({ type: 'reboot', machine: id, step: 'shutdown' });
    daemons.leave(machine, TIMEOUT_MS);
    while (daemons.of(id)?.number === number) yield* sleep(events, 50);
    daemons.setDowntime(id, DAEMON_TICK_MS);
    if (machine.boots === boots && machine.power === 'on' && daemons.of(id) === undefined)
      machines.reset(id, 'rebooted');
  }
}
