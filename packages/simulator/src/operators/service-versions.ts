/**
 * `service publish` and `service deploy --run`, and each daemon's part of them, as `host/versions` in `daemon` plays it. The decisions are
 * the production code's. A disk has one version of each kind, or a mixture while an installation is unfinished.
 */
import { diff, procedureOfRun, withQuorum } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { cancel } from '@systole/procedures/cancel';
import type { Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { withLocalRestart } from '@systole/services/keeper/local-instance';
import { type InstalledVersions, NodeKeeper, type View, type Work } from '@systole/services/keeper/node-keeper';
import type { ActionResult } from '@systole/services/keeper/version-keeper';
import { serviceNamed } from '@systole/services/parts';
import type { ServiceCommand } from '@systole/services/planning/command';
import { between } from '../determinism/random-choices.ts';
import type { VersionCommand } from '../plan/operator-command.ts';
import { ask, type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import type { Services } from '../world/services/services.ts';
import type { DrivenProcedures } from './driven-procedures.ts';
import { serviceSteps } from './service-host.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

const TICK_MS = 100;
const ACTION_MAX_MS = 1500;
const UPTIME_MS = 1000;

interface Disk {
  record: InstalledVersions;
  readonly archives: Set<string>;
  /** By `SERVICE KIND`. */
  readonly contents: Map<string, string>;
  /** By version, what the disk had before its trial. */
  readonly snapshots: Map<string, string>;
}

export class ServiceVersions {
  readonly #parts: TerminalParts;
  readonly #services: Services;
  readonly #disks = new Map<number, Disk>();
  /** By version. */
  readonly #commands = new Map<string, VersionCommand & { readonly at: number }>();

  constructor(parts: TerminalParts, services: Services) {
    this.#services = services;
    this.#parts = parts;
  }

  command(command: VersionCommand, driven: DrivenProcedures): void {
    const { node, resource, kind, killedAfter, cancelledAfterMs, hasOnce = false } = command;
    const { machines, events } = this.#parts;
    if (this.#commands.size === 0) for (const one of machines.all) runProcedure(this.#daemon(one));
    const version = `${this.#commands.size + 1}`.padStart(12, '0');
    this.#commands.set(version, { ...command, at: events.now });
    this.#diskOf(node).archives.add(version);
    let runId = '';
    const commandLine = `version ${version} of the ${kind} of ${resource}`;
    const release = { run: 'install', undo: 'undo', ...(hasOnce && { once: 'migrate' }) };
    const request: ServiceCommand =
      kind === 'files'
        ? { verb: 'publish', name: resource, commandLine }
        : { verb: 'deploy', name: resource, commandLine, release, minUptimeMs: UPTIME_MS, isOnceChecked: true };
    const created = { version, changes: [{ path: `/etc/${resource}`, change: 'changed' }], warnings: [] } as const;
    const operator = new Terminal(this.#parts, node);
    const steps = (run: Run): Steps<unknown> => {
      ({ runId } = run.options);
      return serviceSteps(operator, request, { seed: 0, createVersion: () => created }, run);
    };
    driven.start();
    runProcedure(operator.command(commandLine, steps, { killedAfter }));
    if (cancelledAfterMs === undefined) return;
    events.after(cancelledAfterMs, () => {
      const terminal = new Terminal(this.#parts, (node % machines.all.length) + 1);
      const procedure = procedureOfRun(terminal.seen?.cib.status ?? {}, runId);
      if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
    });
  }

  #stop({ id }: Machine, name: string, { cib }: View): void {
    for (const server of serviceNamed(cib.configuration, name).servers)
      for (const { machine, service } of this.#services.where(server))
        if (machine === id && service.state === 'started') this.#services.set(machine, service, 'stopped', 'died');
  }

  #diskOf(machine: number): Disk {
    return this.#disks.getOrInsertComputed(machine, () => ({
      record: {},
      archives: new Set(),
      contents: new Map(),
      snapshots: new Map(),
    }));
  }

  /** Each daemon reads its record from the disk, and has a keeper of its own. */
  *#daemon(machine: Machine): Procedure {
    const { events, daemons } = this.#parts;
    for (; ; yield* sleep(events, TICK_MS)) {
      const { number, daemon: { node } = {} } = daemons.of(machine.id) ?? {};
      if (node === undefined) continue;
      const disk = this.#diskOf(machine.id);
      const keeper = new NodeKeeper(machine.name, disk.record);
      const isAlive = (): boolean => daemons.of(machine.id)?.number === number;
      const view = (): View => ({
        cib: withQuorum(node.cib, node.controller.state.quorum === 'held'),
        present: { now: machine.wall(), timeZone: 'UTC' },
        now: machine.monotonic(),
      });
      let settled: unknown;
      const finish = (work: Work, result: ActionResult): void => {
        keeper.finish(work, result, view());
        settled = undefined;
      };
      for (; isAlive(); yield* sleep(events, TICK_MS)) {
        const isMember = node.controller.state.isAgreed && nodeState(node.cib, machine.name)?.inCluster === 'true';
        if (machine.isPaused || !isMember || settled === node.cib) continue;
        const { update, work, isSettled } = keeper.decide(view());
        settled = isSettled && view().cib.header.hasQuorum === true ? node.cib : undefined;
        disk.record = keeper.installed;
        for (const one of work) runProcedure(this.#perform(machine, one, { view, isAlive, finish }));
        if (update !== undefined) yield* ask(events, daemons, machine.id, update);
      }
    }
  }

  *#perform(
    machine: Machine,
    work: Work,
    daemon: { view: () => View; isAlive: () => boolean; finish: (work: Work, result: ActionResult) => void },
  ): Procedure {
    const { events, daemons, machines, plan, see } = this.#parts;
    const { service, kind, action } = work;
    const { type, version } = action;
    const [disk, key] = [this.#diskOf(machine.id), `${service} ${kind}`];
    const { failure, stopsInstance, isRestarted = kind === 'release', at = 0 } = this.#commands.get(version) ?? {};
    const write = (content: string): void => {
      disk.contents.set(key, content);
      see({ type: 'version', machine: machine.id, service, kind, what: 'installed', version: content });
    };
    if (type === 'install' && !disk.snapshots.has(version))
      disk.snapshots.set(version, disk.contents.get(key) ?? 'none');
    if (type === 'install' || type === 'undo') write('mixed');
    if (type === 'once') see({ type: 'version', machine: machine.id, service, kind, what: 'migrated', version });
    if (stopsInstance === true && (type === 'install' || type === 'undo')) this.#stop(machine, service, daemon.view());
    yield* sleep(events, between(10, ACTION_MAX_MS, plan.seed, 'versionAction', machine.id, events.now));
    while (machine.isPaused) yield* sleep(events, TICK_MS);
    if (!daemon.isAlive()) return;
    if (failure?.action === type && (failure.node ?? machine.id) === machine.id && events.now < at + failure.forMs)
      return daemon.finish(work, { problem: `the ${type} has failed` });
    const { cib, present } = daemon.view();
    const parts = serviceNamed(cib.configuration, service);
    if (type === 'fetch') {
      const members = daemons.of(machine.id)?.daemon.node?.controller.state.members.map(({ name }) => name) ?? [];
      const holds = ({ id, name }: Machine): boolean =>
        members.includes(name) && daemons.of(id) !== undefined && this.#diskOf(id).archives.has(version);
      if (!machines.all.some(holds)) return daemon.finish(work, { problem: 'no online node has it' });
      disk.archives.add(version);
    }
    if (type === 'install') write(version);
    if (type === 'undo') write(disk.snapshots.get(version) ?? 'none');
    if (type === 'reload') see({ type: 'version', machine: machine.id, service, kind, what: 'reloaded', version });
    if (type === 'test') see({ type: 'version', machine: machine.id, service, kind, what: 'tested', version });
    if (type === 'restart') {
      const change = diff(cib, withLocalRestart(cib, present, machine.name, parts));
      const request = { type: 'change', change, user: 'root', command: 'restart', ifEpoch: cib.version.epoch } as const;
      yield* ask(events, daemons, machine.id, request);
    }
    for (const resource of type === 'cleanUp' ? parts.servers : [])
      yield* ask(events, daemons, machine.id, { type: 'cleanUp', resource, node: machine.name, isWhole: false });
    if (daemon.isAlive()) daemon.finish(work, { loadsBy: isRestarted ? 'restart' : 'reload' });
  }
}
