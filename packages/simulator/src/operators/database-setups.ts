/**
 * `systole postgresql setup`: runs the shipped command, and each daemon's part of its procedure. The tasks act on a model of the
 * stand-alone server, which starts at boot unless its unit is disabled.
 */
import { diff } from '@systole/cib';
import { cancel } from '@systole/procedures/cancel';
import { drive } from '@systole/procedures/driven-command';
import { isDriven } from '@systole/procedures/driven-record';
import { advance, type Report } from '@systole/procedures/driven/advance';
import type { NewPrimary } from '@systole/procedures/driven/postgresql';
import type { Task } from '@systole/procedures/task';
import { editByLines } from '@systole/language/edits/line';
import type { DatabaseSetupCommand } from '../plan/operator-command.ts';
import type { Machine } from '../world/machines/machine.ts';
import { withCommand } from './configured-resources.ts';
import { type Procedure, runProcedure, sleep } from './procedure.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

const DAEMON_TICK_MS = 100;
const TASK_MS = 1000;
const TEXT = 'postgresql setup';

export class DatabaseSetups {
  readonly #parts: TerminalParts;
  #command: DatabaseSetupCommand | undefined;

  constructor(parts: TerminalParts) {
    this.#parts = parts;
  }

  get unfinished(): string | undefined {
    return this.#parts.daemons.all.some(([, { cib }]) => isDriven(cib?.status.procedure)) ? TEXT : undefined;
  }

  command(command: DatabaseSetupCommand): void {
    const { machines, events, plan, see } = this.#parts;
    const { node, killedAfter, cancelledAfterMs } = command;
    const machine = machines.get(node);
    const terminal = new Terminal(this.#parts, node);
    const cib = terminal.seen?.cib;
    if (cib === undefined || cib.configuration.resources.some(({ id }) => id === 'db')) return;
    if (this.#command === undefined) for (const one of machines.all) runProcedure(this.#daemon(one));
    this.#command = command;
    see({ type: 'standAlone', machine: node, isEnabled: true });

    const created = ['db', 'address'].reduce(
      (before, resource) => withCommand(before, { type: 'create', resource }, plan.settings),
      cib.configuration,
    );
    const names = machines.all.map(({ name }) => name);
    const bans = names
      .filter((name) => name !== machine.name)
      .flatMap((name) => ['db', 'address'].map((id) => `configure location ${id}-not-on-${name} ${id} -inf: ${name}`));
    const facts = { now: machine.wall(), node: machine.name, nodes: names, resources: [] };
    const configuration = editByLines({ ...cib, configuration: created }, bans, facts).draft.finish();
    const before = {
      isRunning: true,
      hasPassword: false,
      startConf: 'auto',
      enabledUnits: [],
      hasListenFile: false,
      hasAgentState: false,
    };
    const input: NewPrimary = {
      server: { resource: 'db-p', parameters: {}, peer: '', before, rules: [], hasRole: false },
      clone: 'db',
      address: 'address',
      change: diff(cib, { ...cib, configuration }),
      properties: [],
      attributes: {},
    };
    const claim = { kind: 'postgresql-primary', node: machine.name, command: TEXT };
    runProcedure(terminal.command(TEXT, (run) => drive(run, claim, input), { killedAfter }));
    if (cancelledAfterMs !== undefined) events.after(cancelledAfterMs, () => this.#cancel((node % names.length) + 1));
  }

  #cancel(machine: number): void {
    const terminal = new Terminal(this.#parts, machine);
    const procedure = terminal.seen?.cib.status.procedure;
    if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
  }

  *#daemon(machine: Machine): Procedure {
    const { events, daemons } = this.#parts;
    let last: { readonly daemon: number; readonly report: Report } | undefined;
    for (; ; yield* sleep(events, DAEMON_TICK_MS)) {
      const running = daemons.of(machine.id);
      const node = running?.daemon.node;
      if (running === undefined || node === undefined || machine.isPaused) continue;
      const { quorum, isAgreed } = node.controller.state;
      if (quorum !== 'held' || !isAgreed || !isDriven(node.cib.status.procedure)) continue;
      const { cib } = node;
      const remaining = node.isClusterIdle ? [] : node.remainingActions;
      const situation = { cib, present: { now: machine.wall(), timeZone: 'UTC' }, remaining };
      const next = advance(situation, machine.name, last?.daemon === running.number ? last.report : undefined);
      if (next === undefined) continue;
      if ('task' in next) {
        last = { daemon: running.number, report: yield* this.#run(machine, next.task, next.key) };
      } else {
        const command = `${TEXT}: ${next.cib.status.procedure?.step ?? 'released'}`;
        const request = { type: 'change', change: diff(cib, next.cib), user: 'root', command } as const;
        yield* new Terminal(this.#parts, machine.id).request(command, request);
      }
    }
  }

  /** A task outlives its daemon, but not its machine. It takes effect halfway, so it may be repeated after that. */
  *#run(machine: Machine, { name }: Task, key: string): Procedure<Report> {
    const { events, see } = this.#parts;
    const { boots } = machine;
    yield* sleep(events, TASK_MS / 2);
    if (machine.boots === boots && machine.power === 'on' && name !== 'postgresql-prepare-primary')
      see({ type: 'standAlone', machine: machine.id, isEnabled: name === 'postgresql-restore-primary' });
    yield* sleep(events, TASK_MS / 2);
    return name === 'postgresql-stop' && this.#command?.stopFails === true ? { key, problem: 'it failed' } : { key };
  }
}
