/**
 * `systole postgresql setup`: runs the shipped command. The tasks act on a model of the stand-alone server, which
 * starts at boot unless its unit is disabled.
 */
import { diff } from '@systole/cib';
import { editByLines } from '@systole/language/edits/line';
import { cancel } from '@systole/procedures/cancel';
import { drive } from '@systole/procedures/driven-command';
import type { Task } from '@systole/procedures/task';
import type { DatabaseChange } from '@systole/services/steps/databases';
import { primaryHandover } from '@systole/services/steps/postgresql';
import type { DatabaseSetupCommand } from '../plan/operator-command.ts';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import { withCommand } from './configured-resources.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

const TASK_MS = 1000;
const TEXT = 'postgresql setup';

export class DatabaseSetups {
  readonly #parts: TerminalParts;
  #command: DatabaseSetupCommand | undefined;

  constructor(parts: TerminalParts) {
    this.#parts = parts;
  }

  command(command: DatabaseSetupCommand): void {
    const { machines, events, plan, see } = this.#parts;
    const { node, killedAfter, cancelledAfterMs } = command;
    const machine = machines.get(node);
    const terminal = new Terminal(this.#parts, node);
    const cib = terminal.seen?.cib;
    if (cib === undefined || cib.configuration.resources.some(({ id }) => id === 'db')) return;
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
    const after = { ...cib, configuration };
    const server = { resource: 'db-p', parameters: {}, peer: '', before, rules: [], hasRole: false };
    const input: DatabaseChange = {
      name: 'db',
      resource: 'db-p',
      primary: machine.name,
      creation: {
        change: diff(cib, after),
        tops: ['db', 'address'],
        ids: ['db', 'db-p', 'address'],
        addresses: ['address'],
        properties: [],
      },
      handovers: [primaryHandover(machine.name, server)],
      change: diff(after, after),
    };
    const claim = { kind: 'service-database', node: machine.name, command: TEXT };
    runProcedure(terminal.command(TEXT, (run) => drive(run, claim, input), { killedAfter }));
    if (cancelledAfterMs !== undefined) events.after(cancelledAfterMs, () => this.#cancel((node % names.length) + 1));
  }

  #cancel(machine: number): void {
    const terminal = new Terminal(this.#parts, machine);
    const procedure = terminal.seen?.cib.status.procedure;
    if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
  }

  /** A task outlives its daemon, but not its machine. It takes effect halfway, so it may be repeated after that. */
  *task(machine: Machine, { name }: Task): Procedure<string | undefined> {
    const { events, see } = this.#parts;
    const { boots } = machine;
    yield* sleep(events, TASK_MS / 2);
    if (machine.boots === boots && machine.power === 'on' && name !== 'postgresql-prepare-primary')
      see({ type: 'standAlone', machine: machine.id, isEnabled: name === 'postgresql-restore-primary' });
    yield* sleep(events, TASK_MS / 2);
    return name === 'postgresql-stop' && this.#command?.stopFails === true ? 'it failed' : undefined;
  }
}
