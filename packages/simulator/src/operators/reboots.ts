/**
 * `systole node reboot`: runs the shipped command on each machine, and the daemons' part of it. After the faults, the commands are
 * killed and the operator cancels whatever still holds the turn.
 */
import type { StandbyProblem } from '@systole/api';
import { diff, type Procedure as Turn } from '@systole/cib';
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { cancel } from '@systole/procedures/cancel';
import type { Observation } from '@systole/procedures/host';
import { withPredictions } from '@systole/procedures/prediction';
import { rebootNode } from '@systole/procedures/reboot/command';
import { advanceReboot, factsNeeded } from '@systole/procedures/reboot/reboot';
import { factsOf } from '@systole/procedures/take-out';
import type { RebootCommand } from '../plan/operator-command.ts';
import type { Machine } from '../world/machines/machine.ts';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import { type CommandOptions, Terminal, type TerminalParts, unavailable } from './terminal.ts';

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

  #problemsIn({ status }: Observation): readonly StandbyProblem[] {
    return [...this.#broken].map((id) => ({
      kind: 'command',
      resource: '',
      primitives: status.resources.map(({ rsc }) => rsc),
      node: this.#parts.machines.get(id).name,
      text: 'the check fails',
      fix: '',
    }));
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
    const terminal = new Terminal(this.#parts, machine.id);
    const seen = machine.isPaused ? undefined : terminal.seen;
    if (seen === undefined) return;
    const isOwn = procedure.node === machine.name;
    const needed = isOwn ? factsNeeded(factsOf(seen), procedure) : undefined;
    const standbyProblems = this.#problemsIn(seen);
    const loss = needed === 'absence' ? terminal.lossOf(machine.name)?.problems : undefined;
    const facts = { ...factsOf(seen), standbyProblems, loss };
    const problems = needed === 'checks' ? standbyProblems.filter(({ node }) => node === machine.name) : undefined;
    const own = { bootId: String(machine.boots), isClientAlive: this.#isAlive(procedure.runId, machine), problems };
    const next = withPredictions(advanceReboot(facts, isOwn ? own : undefined), ({ query, cib, present }) =>
      predict(query, cib, present),
    );
    if (next === undefined) return;
    const { step = 'finished', failure = step } = next.status.procedure ?? {};
    const command = `reboot of ${procedure.node}: ${failure}`;
    yield* terminal.request(command, { type: 'change', change: diff(facts.cib, next), user: 'root', command });
  }

  *#shell(machine: Machine, runId: string, command: RebootCommand): Procedure {
    const terminal = new Terminal(this.#parts, machine.id);
    const identity = { runId, node: machine.name, user: 'root', command: 'node reboot', client: runId };
    const request = {
      ...identity,
      timeoutMs: TIMEOUT_MS,
      bootId: String(machine.boots),
      isForced: false,
      hasUpdate: true,
    };
    yield* terminal.command(identity.command, (run) => rebootNode(run, request), {
      isKilled: () => !this.#isAlive(runId, machine),
      host: this.#hostOn(machine, terminal, command),
    });
    this.#clients.delete(runId);
  }

  #hostOn(machine: Machine, terminal: Terminal, command: RebootCommand): NonNullable<CommandOptions['host']> {
    return {
      observe: () => this.#when(machine, () => terminal.seen ?? unavailable()),
      checkStandbys: () => this.#when(machine, () => this.#problemsIn(terminal.seen ?? unavailable())),
      isAbandoned: () => this.#when(machine, () => false),
      update: () => this.#update(machine, command),
      probe: (node) => terminal.probe(node),
      inspectMachine: () =>
        this.#when(machine, () => ({ restart: command.restartsDaemon === true ? 'daemon' : 'machine' })),
      restart: (what) => this.#restart(machine, terminal, what),
    };
  }

  /** A paused machine runs no command. */
  *#when<Result>(machine: Machine, answer: () => Result): Procedure<Result> {
    while (machine.isPaused) yield* sleep(this.#parts.events, 100);
    return answer();
  }

  *#update({ id: machine }: Machine, { update, updateMs }: RebootCommand): Procedure<string | undefined> {
    const { events, see } = this.#parts;
    see({
      type: 'reboot',
      machine,
      step: update === 'works' ? 'update' : 'bad update',
      failsChecks: update === 'breaks',
    });
    if (update === 'breaks') this.#broken.add(machine);
    yield* sleep(events, updateMs);
    return update === 'fails' ? 'the command failed' : undefined;
  }

  *#restart(machine: Machine, terminal: Terminal, what: 'machine' | 'daemon'): Procedure<undefined> {
    this.#parts.see({ type: 'reboot', machine: machine.id, step: 'shutdown', isDaemonOnly: what === 'daemon' });
    yield* what === 'daemon' ? terminal.restartDaemon() : this.#reboot(machine);
    return undefined;
  }

  /** systemd stops the daemon gracefully first. */
  *#reboot(machine: Machine): Procedure {
    const { events, daemons, machines } = this.#parts;
    const { id, boots } = machine;
    const number = daemons.of(id)?.number;
    daemons.leave(machine, TIMEOUT_MS);
    while (daemons.of(id)?.number === number) yield* sleep(events, 50);
    daemons.setDowntime(id, DAEMON_TICK_MS);
    if (machine.boots === boots && machine.power === 'on' && daemons.of(id) === undefined)
      machines.reset(id, 'rebooted');
  }
}
