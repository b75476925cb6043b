/**
 * An operator who starts each command at once, whatever state the cluster is in, does not power machines off first, and
 * does not repeat what fails. After the faults, this operator repairs the cluster with the commands that the status
 * and the manual offer. If that cannot be done, some state has no way out, and law L1 is broken.
 */
import { type NetworkChange, restoredNote } from '@systole/api';
import { type Configuration, diff } from '@systole/cib';
import { changeAddress, permanentLinks, planAddressChange, temporaryPort } from '@systole/procedures/address';
import { cancel } from '@systole/procedures/cancel';
import { crashTest } from '@systole/procedures/crash-test';
import { planProof, prove } from '@systole/procedures/prove';
import { movingStep, warnOfDeparture } from '@systole/procedures/take-out';
import { call, type Observation } from '@systole/procedures/host';
import { restartNode } from '@systole/procedures/restart';
import { isOnline } from '@systole/procedures/run';
import { pick, share } from '../determinism/random-choices.ts';
import { drainedDowntimesMs } from '../plan/careless-operator.ts';
import type { CarelessCommand, ProcedureCommand } from '../plan/operator-command.ts';
import { addressOn, fileOf, joinedFile, sharedOf } from '../world/machines/configuration-file.ts';
import type { Disk } from '../world/machines/disk.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { otherHostOf } from '../world/network/network.ts';
import type { Arbiter } from '../world/quorum-device/arbiter.ts';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import type { Roster, RosterParts } from './roster.ts';
import type { CommandOptions, Terminal } from './terminal.ts';

interface CarelessParts extends RosterParts {
  readonly arbiter: Arbiter | undefined;
}

const POLL_MS = 300;

export class CarelessOperator {
  readonly #parts: CarelessParts;
  readonly #roster: Roster;
  #running = 0;
  /** What the operator is doing after the faults; undefined once the cluster is repaired. */
  #repair: string | undefined = 'waiting for the faults to end';

  constructor(parts: CarelessParts, roster: Roster) {
    this.#parts = parts;
    this.#roster = roster;
  }

  get unfinished(): string | undefined {
    return this.#repair;
  }

  get isBusy(): boolean {
    return this.#running > 0;
  }

  command(command: CarelessCommand): void {
    runProcedure(this.#counted(this.#run(command)));
  }

  quiesce(): void {
    runProcedure(this.#repairAll());
  }

  *#counted(command: Procedure<unknown>): Procedure {
    this.#running += 1;
    yield* command;
    this.#running -= 1;
  }

  *#run(command: CarelessCommand): Procedure<unknown> {
    const { events } = this.#parts;
    const isLocal = command.type === 'procedure' && (command.kind === 'restart' || command.kind === 'stop');
    const terminal = isLocal ? this.#roster.terminal(command.node) : this.#terminalBeside(command);
    if (terminal?.seen === undefined) return undefined;
    switch (command.type) {
      case 'procedure':
        return yield* this.#procedure(terminal, command);
      case 'renameCluster':
        return yield* terminal.changeSettings({ type: 'rename', name: `renamed-${events.now}` });
      case 'heartbeat':
        return yield* terminal.changeSettings({
          type: 'setValue',
          name: 'timing.heartbeat',
          value: command.heartbeatMs,
        });
      case 'restore':
        return yield* this.#restore(terminal.machine, terminal.seen.cib.configuration, command);
    }
  }

  /** A terminal on another member than the command's node. Two simultaneous commands may get different ones. */
  #terminalBeside(command: CarelessCommand): Terminal | undefined {
    const { daemons, plan, events } = this.#parts;
    const others = [...this.#roster.members].filter(
      (id) => daemons.of(id) !== undefined && !('node' in command && command.node === id),
    );
    const index = Math.floor(share(plan.seed, 'terminal', events.now, this.#running) * others.length);
    return this.#roster.terminal(others[index]);
  }

  *#procedure(terminal: Terminal, command: ProcedureCommand): Procedure<boolean> {
    const { daemons, events, machines, plan, see } = this.#parts;
    const { kind, node, killedAfter, returnsAfterMs = Infinity, isForced = false } = command;
    const name = machineName(node);
    const progress = (): void => {
      see({ type: 'roster', machine: node, step: kind === 'add' ? 'adding' : 'retiring' });
      const downMs = this.#isQuiet ? pick(drainedDowntimesMs, plan.seed, 'drained', events.now) : returnsAfterMs;
      if (kind !== 'add') daemons.setDowntime(node, downMs);
    };
    const options = { killedAfter, isForced };
    const { seen } = terminal;
    if (seen === undefined) return false;
    switch (kind) {
      case 'restart':
      case 'prove':
      case 'crashTest':
      case 'stop':
      case 'fence':
        return yield* this.#takeDown(terminal, kind, node, options);
      case 'cancel': {
        const { procedure } = seen.cib.status;
        return (
          procedure !== undefined &&
          (yield* terminal.command('cluster cancel', (run) => cancel(run, procedure), options))
        );
      }
      case 'address': {
        const [link = 0] = permanentLinks(seen.settings);
        if (!this.#roster.members.has(node)) return false;
        const request = {
          node: name,
          address: otherHostOf(addressOn(machines.get(node), link)),
          link,
          port: temporaryPort,
        };
        return yield* terminal.command(
          `cluster address ${name} ${request.address}`,
          function* (run) {
            yield* planAddressChange(run, request);
            yield* changeAddress(run, request);
          },
          options,
        );
      }
      case 'remove':
        if (!(yield* this.#roster.changeMember(terminal, { kind, node, mayDrain: true }, { ...options, progress })))
          return false;
        this.#roster.members.delete(node);
        see({ type: 'roster', machine: node, step: 'removed' });
        return true;
      case 'add':
      case 'replace': {
        const request = { kind, node, mayDrain: kind === 'replace' };
        if (!(yield* this.#roster.changeMember(terminal, request, { ...options, progress }))) return false;
        // The manual says to power the old machine off. This operator would notice if it had rejoined meanwhile.
        if (terminal.seen === undefined || isOnline(terminal.seen, name)) return true;
        see({ type: 'roster', machine: node, step: 'adding' });
        this.#roster.join(node, terminal.machine);
        return true;
      }
    }
  }

  /** The commands after which the node is still a member. */
  #takeDown(
    terminal: Terminal,
    kind: ProcedureCommand['kind'],
    node: number,
    options: CommandOptions,
  ): Procedure<boolean> {
    const { daemons, machines, see } = this.#parts;
    const name = machineName(node);
    const text = { restart: 'cluster restart', stop: 'cluster stop' }[kind as string] ?? `${kind} ${name}`;
    const retire = (): void => see({ type: 'roster', machine: node, step: 'retiring' });
    return terminal.command(
      text,
      function* (run) {
        if (kind === 'restart') return yield* restartNode(run);
        if (kind === 'prove') {
          yield* planProof(run, name);
          return yield* prove(run, name);
        }
        if (kind === 'crashTest') {
          const [problem] = yield* crashTest(run, name, text);
          return yield* call('remark', problem === undefined ? 'passed' : `FAILED: ${problem}`);
        }
        yield* warnOfDeparture(run, name, kind === 'stop' ? 'stop' : 'fence');
        return yield* call('act');
      },
      {
        ...options,
        progress: (step) => (step === movingStep(name) ? retire() : undefined),
        *act(runId) {
          retire();
          if (kind === 'stop' || kind === 'fence') see({ type: 'takingDown', target: node, runId });
          if (kind === 'stop') daemons.leave(machines.get(node), Infinity);
          else yield* kind === 'restart' ? terminal.restartDaemon() : terminal.fence(name);
        },
      },
    );
  }

  /** Disaster recovery as in the manual, except that the `old` machines are not rebuilt, and are powered on again later. */
  *#restore(
    source: number,
    configuration: Configuration,
    command: Extract<CarelessCommand, { type: 'restore' }>,
  ): Procedure {
    const { events, machines, arbiter, see } = this.#parts;
    const members = [...this.#roster.members];
    const settings = sharedOf(machines.get(source));
    for (const { id } of machines.all) machines.unplug(id);
    see({ type: 'disaster', old: command.old });
    arbiter?.stop();
    arbiter?.start();
    for (const id of members) {
      const machine = machines.get(id);
      const isOld = command.old.includes(id);
      if (!isOld) machine.disk.reinstall({ settings: joinedFile(machine, settings), memberNote: restoredNote });
      else if (command.isDamaged === true) machine.disk.lose('membership', 'gone');
      events.after(isOld ? command.oldAfterMs : 1, () => machines.switchOn(id));
    }
    for (; ; yield* sleep(events, POLL_MS)) {
      const terminal = this.#roster.terminal();
      const { cib, status } = terminal?.seen ?? {};
      if (terminal === undefined || cib === undefined || status?.quorate !== true) continue;
      if (cib.configuration.nodes.length < members.length) continue;
      const change = diff(cib, { ...cib, configuration: { ...configuration, tags: cib.configuration.tags } });
      if (yield* terminal.request('restore', { type: 'change', change, user: 'root', override: 'import' })) return;
    }
  }

  get #isQuiet(): boolean {
    return this.#roster.quietAt <= this.#parts.events.now;
  }

  *#repairAll(): Procedure {
    const { events } = this.#parts;
    yield* sleep(events, 0); // the laws must see the end of the faults before the first repair
    for (let calm = 0; calm < 3; yield* sleep(events, POLL_MS)) {
      this.#reinstallObsolete();
      // A partly removed node still lists itself, so the last check is made on a member that lists fewer nodes.
      const terminal = this.#roster.terminal(calm === 2 ? this.#withShorterNodeList() : undefined);
      const seen = terminal?.seen;
      if (terminal !== undefined && seen?.status.quorate === false)
        yield* this.#roster.continueWithout(terminal.machine, terminal);
      if (terminal !== undefined && seen?.status.quorate === true) this.#replaceEstranged(terminal.machine);
      const isReady = terminal !== undefined && seen?.status.quorate === true && seen.isIdle && this.#running === 0;
      const repair = isReady ? this.#nextRepair(terminal, seen) : undefined;
      this.#repair = repair?.text ?? (isReady ? 'checking the cluster' : 'waiting for an idle cluster with quorum');
      calm = isReady && repair === undefined ? calm + 1 : 0;
      if (repair !== undefined) yield* repair.steps;
    }
    this.#repair = undefined;
  }

  #withShorterNodeList(): number | undefined {
    const { members } = this.#roster;
    return members.values().find((id) => sharedOf(this.#parts.machines.get(id)).nodes.length < members.size);
  }

  /** Follows the advice of a machine that reports that the cluster was restored without it. */
  #reinstallObsolete(): void {
    const { daemons, machines } = this.#parts;
    for (const id of this.#roster.members)
      if (daemons.of(id)?.daemon.isSuperseded === true)
        this.#reinstall(id, { settings: fileOf(machines.get(id)), memberNote: restoredNote });
  }

  /** After an override on a node whose removal had begun, the members that no longer list it must be replaced. */
  #replaceEstranged(survivor: number): void {
    const { machines } = this.#parts;
    if (!this.#roster.overriddenOn.has(survivor)) return;
    const settings = sharedOf(machines.get(survivor));
    for (const machine of machines.all.filter(({ id }) => this.#roster.members.has(id)))
      if (settings.nodes.includes(machine.name) && !sharedOf(machine).nodes.includes(machineName(survivor)))
        this.#reinstall(machine.id, { settings: joinedFile(machine, settings) });
  }

  #reinstall(id: number, files: Parameters<Disk['reinstall']>[0]): void {
    const { machines } = this.#parts;
    machines.unplug(id);
    machines.get(id).disk.reinstall(files);
    machines.switchOn(id);
  }

  #nextRepair(
    terminal: Terminal,
    seen: Observation,
  ): { readonly text: string; readonly steps: Procedure<unknown> } | undefined {
    const { machines, plan, events } = this.#parts;
    const { members } = this.#roster;
    const run = (kind: ProcedureCommand['kind'], node: number) => ({
      text: `cluster ${kind} ${machineName(node)}`,
      steps: this.#procedure(terminal, { type: 'procedure', kind, node, isForced: true }),
    });
    const change = (settings: NetworkChange) => ({
      text: JSON.stringify(settings),
      steps: terminal.changeSettings(settings),
    });
    const { procedure } = seen.cib.status;
    if (procedure !== undefined) {
      const node = machines.all.find(({ name }) => name === procedure.node)?.id ?? 0;
      const isResumed =
        ['add', 'replace', 'remove'].includes(procedure.kind) && share(plan.seed, 'resume', events.now) < 0.5;
      return run(isResumed ? (procedure.kind as ProcedureCommand['kind']) : 'cancel', node);
    }
    const listed = sharedOf(machines.get(terminal.machine)).nodes;
    for (const { id, name } of machines.all) {
      const isConfigured = seen.status.nodes.some((row) => row.name === name);
      const isRemoved = !isConfigured && !listed.includes(name);
      if (isRemoved) members.delete(id);
      if (!isOnline(seen, name) && terminal.awaitsConfirmation(name) && !members.has(id)) {
        machines.unplug(id);
        const request = { type: 'confirmDown', target: name, user: 'root' } as const;
        return { text: `node clearstate ${name}`, steps: terminal.request(`node clearstate ${name}`, request) };
      } else if (isRemoved) machines.unplug(id);
      else if (!listed.includes(name) && members.has(id)) return run('remove', id);
      else if (!members.has(id)) return run('add', id);
    }
    if (permanentLinks(seen.settings).length < seen.settings.links.length)
      return change({ type: 'removeLink', link: 7 });
    const uneven = seen.settings.members.filter(({ votes }) => votes !== 1).map(({ name }) => [name, 1] as const);
    if (uneven.length > 0) return change({ type: 'setQuorum', settings: { votes: Object.fromEntries(uneven) } });
    const standby = seen.status.nodes.find((row) => row.standby === true);
    return standby && { text: `node online ${standby.name}`, steps: terminal.online(standby.name) };
  }
}
