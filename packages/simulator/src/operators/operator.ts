/**
 * The simulated users: an operator who sets up the cluster and runs the plan's commands, and a background client that
 * changes the configuration continuously. No change acknowledged to either may ever be lost.
 */
import type { Finding } from '@systole/api';
import type { Cib } from '@systole/cib';
import { clusterStopAttribute, diff, fencingFailures, volumesOf, whyNotFenced } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import type { KeyRing } from '@systole/messaging';
import { isVolumeTask } from '@systole/procedures/task';
import { configurationFor } from '../configuration/cluster-configuration.ts';
import { between, pick } from '../determinism/random-choices.ts';
import type { Fault } from '../plan/fault.ts';
import { firstMachines } from '../plan/machine-numbers.ts';
import { intendedStatements, mistakeLastsMs } from '../plan/mistaken-operator.ts';
import { mistakeIn } from '../plan/mistakes.ts';
import { isCarelessCommand, isLinkCommand, isMemberCommand, type OperatorCommand } from '../plan/operator-command.ts';
import { creatorOf } from '../plan/services.ts';
import { foundersOf } from '../plan/settings.ts';
import { resourcesOf, withStatement } from '../plan/statement.ts';
import type { Running } from '../world/daemons/daemons.ts';
import { firstCopy, machineName } from '../world/machines/machine-names.ts';
import type { Services } from '../world/services/services.ts';
import type { ServicePorts } from '../world/network/service-ports.ts';
import type { Arbiter } from '../world/quorum-device/arbiter.ts';
import type { Volumes } from '../world/volumes/volumes.ts';
import { CarelessOperator } from './careless-operator.ts';
import { DatabaseSetups } from './database-setups.ts';
import { DrivenProcedures } from './driven-procedures.ts';
import { MemberChanges } from './member-changes.ts';
import { applyCommand, commandsToEndMaintenance, requestOf } from './operator-commands.ts';
import { Reboots } from './reboots.ts';
import { Roster } from './roster.ts';
import { ServiceCommands } from './service-commands.ts';
import { ServiceVersions } from './service-versions.ts';
import { clashingEdits, withOperation } from './temporary-operations.ts';
import { mayHaveActed, type TerminalParts } from './terminal.ts';
import { VolumeTasks } from './volume-tasks.ts';

/** The operator stops trying to set up a cluster that has not formed by this time. */
const SETUP_MAX_MS = 60_000;
/**
 * When the operator cleans up after the faults have ended. It is repeated because some departures are detected, or end,
 * only later.
 */
const CLEANUP_AFTER_MS = [5000, 20_000, 40_000, 80_000] as const;
/** Time allowed for a link change to finish or fail. A new link is tried for five seconds. */
const LINK_CHANGE_MS = 7000;
/** Number of the client's marker changes that stay in the configuration. */
const MARKERS_KEPT = 40;

export interface OperatorParts extends TerminalParts {
  readonly arbiter: Arbiter | undefined;
  readonly volumes: Volumes | undefined;
  readonly ports: ServicePorts;
  readonly services: Services;
}

export class Operator {
  readonly #parts: OperatorParts;
  readonly roster: Roster;
  readonly members: MemberChanges;
  readonly reboots: Reboots;
  readonly driven: DrivenProcedures;
  readonly #setups: DatabaseSetups;
  readonly #services: ServiceCommands;
  readonly #versions: ServiceVersions;
  readonly #volumes: VolumeTasks | undefined;
  readonly careless: CarelessOperator | undefined;
  #isConfigured = false;
  #isStopped = false;
  #isMaintainingArbiterKey = false;

  constructor(parts: OperatorParts) {
    this.#parts = parts;
    this.reboots = new Reboots(parts);
    this.#setups = new DatabaseSetups(parts);
    this.#services = new ServiceCommands(parts, parts.ports);
    this.#versions = new ServiceVersions(parts, parts.services);
    this.#volumes = parts.volumes && new VolumeTasks(parts.events, parts.volumes);
    this.driven = new DrivenProcedures(parts, {
      task: (machine, task) =>
        (isVolumeTask(task) ? this.#volumes?.task(machine, task) : undefined) ?? this.#setups.task(machine, task),
      survey: (machine, request) => this.#services.survey(machine, request),
    });
    const rosterParts = { ...parts, someMachine: () => this.#someNode('members', parts.events.now)?.[0] };
    this.roster = new Roster(rosterParts);
    this.members = new MemberChanges(rosterParts, this.roster);
    this.careless = parts.plan.settings.careless === true ? new CarelessOperator(rosterParts, this.roster) : undefined;
  }

  /** Loads the configuration as soon as a quorate node knows all others. */
  setUp(done: () => void): void {
    if (this.#isConfigured) return;
    const { plan, events, daemons } = this.#parts;
    events.after(500, () => this.setUp(done));
    if (events.now > SETUP_MAX_MS) return;
    const chosen = daemons.all.find(([, { quorum, cib }]) => quorum === 'held' && cib !== undefined);
    if (chosen === undefined) return;
    const [machine, { cib }] = chosen;
    // Nodes add themselves to the CIB; wait until all of them have.
    if (cib === undefined || cib.configuration.nodes.length < foundersOf(plan.settings)) return;
    const { resources } = plan.settings;
    const present = resources.filter((one) => creatorOf(resources, one)?.isAbsent !== true);
    const wanted = {
      ...cib,
      configuration: configurationFor({ ...plan.settings, resources: present }, cib.configuration),
    };
    // Only a service command may create a volume with its record.
    const [volume] = volumesOf(wanted.configuration);
    const source =
      volume && ({ command: 'service add', origin: { type: 'service', verb: 'add', service: volume.name } } as const);
    const request = { type: 'change', change: diff(cib, wanted), user: 'root', command: 'set up', ...source } as const;
    daemons.ask(machine, request, (answer) => {
      if (!answer.ok || this.#isConfigured) return;
      this.#isConfigured = true;
      done();
      if (plan.settings.loadMs > 0) events.after(plan.settings.loadMs, () => this.#load(1));
    });
  }

  /**
   * Ends the fault phase: the client stops, and the operator repairs what the faults left behind. That includes
   * readmitting flapping nodes, whose quarantine can last five minutes, longer than a run waits.
   */
  quiesce(): void {
    this.#isStopped = true;
    this.roster.quietAt = this.#parts.events.now;
    this.members.quiesce();
    this.careless?.quiesce();
    this.reboots.quiesce();
    const { events, daemons, plan } = this.#parts;
    const nodes = firstMachines(plan.settings.nodes).map((id) => nodeIdOf(machineName(id)));
    for (const after of CLEANUP_AFTER_MS) {
      events.after(after, () => {
        for (const [, { daemon }] of daemons.all) for (const node of nodes) daemon.give({ type: 'readmit', node });
        this.roster.acceptLoss();
        this.#endMaintenance();
        this.#cleanUpBlocked();
        for (const [index, command] of this.#linkChanges().entries())
          events.after(index * LINK_CHANGE_MS, () => this.command(command));
      });
    }
  }

  /** All link changes in the plan, in order. Any of them may have been applied on only some nodes. */
  #linkChanges(): readonly OperatorCommand[] {
    const { settings, entries } = this.#parts.plan;
    if (settings.spares !== undefined) return []; // each was repeated until it succeeded
    return entries.flatMap(({ fault }) =>
      fault.kind === 'operator' && isLinkCommand(fault.command) ? [fault.command] : [],
    );
  }

  command(command: OperatorCommand): void {
    const { daemons, events, plan } = this.#parts;
    if (command.type === 'reboot') return this.reboots.command(command);
    if (command.type === 'setUpDatabase') {
      this.driven.start();
      return this.#setups.command(command);
    }
    if (command.type === 'volume' && this.#volumes !== undefined) this.#volumes.failingTask = command.failingTask;
    if (command.type === 'deploy' || command.type === 'service' || command.type === 'volume')
      return this.#services.command(command, this.driven);
    if (command.type === 'version') return this.#versions.command(command, this.driven);
    if (isCarelessCommand(command)) return this.careless?.command(command);
    if (isMemberCommand(command) || (isLinkCommand(command) && plan.settings.spares !== undefined))
      return this.members.command(command);
    const via = command.type === 'fence' ? command.via : undefined;
    const chosen = this.#parts.daemons.all.find(([id]) => id === via) ?? this.#someNode('operator', events.now);
    const cib = chosen?.[1].cib;
    if (chosen === undefined || cib === undefined) return;
    const [machine] = chosen;
    if (command.type === 'mistake') return this.#makeMistake(machine, cib, command.index);
    if (command.type === 'stopCluster') return this.#stopCluster(machine, command.downMs);
    if (command.type === 'clash') {
      for (const [index, wanted] of clashingEdits(cib, `clash${Math.round(events.now)}`).entries())
        this.#change(this.#someNode('clash', index, events.now)?.[0] ?? machine, wanted, cib);
      return;
    }
    const request = requestOf(command, this.#parts.plan.settings.nodes);
    if (request !== undefined) {
      daemons.ask(machine, request, () => undefined);
      if (command.type === 'rotateKey') this.#maintainArbiterKey();
      return;
    }
    const wanted =
      command.type === 'begin'
        ? withOperation(cib, command, this.#parts.machines.get(machine).wall())
        : applyCommand(cib, command, plan.settings);
    if (wanted !== undefined) this.#change(machine, wanted, cib);
  }

  writeAttribute(fault: Extract<Fault, { kind: 'attribute' }>, count = 0): void {
    const { daemons, events, see } = this.#parts;
    const { node: machine, name, values, everyMs, dampenMs = 0, forMs } = fault;
    if (this.#isStopped || count * everyMs >= forMs) return;
    const value = values[count % values.length] ?? '';
    see({ type: 'attributeWritten', machine, name, value, dampenMs });
    const request = { type: 'setAttributes', node: machineName(machine), values: { [name]: value }, dampenMs } as const;
    daemons.ask(machine, request, () => undefined);
    events.after(everyMs, () => this.writeAttribute(fault, count + 1));
  }

  #stopCluster(machine: number, downMs: number): void {
    const { daemons, events, plan, see } = this.#parts;
    for (const [id] of daemons.all) daemons.setDowntime(id, between(0, downMs, plan.seed, 'clusterDown', id));
    const values = { [clusterStopAttribute]: 'true' };
    const runId = `cluster stop --all on ${machine} at ${events.now}`;
    see({ type: 'takingDown', target: 'all', runId });
    daemons.ask(machine, { type: 'setAttributes', node: machineName(machine % firstCopy), values }, (answer) => {
      if (!answer.ok && !mayHaveActed(answer.code)) see({ type: 'withdrawn', runId });
    });
  }

  #makeMistake(machine: number, cib: Cib, index: number): void {
    const { daemons, events, plan, see } = this.#parts;
    const { statement, text, mustBeReported } = mistakeIn(intendedStatements, plan.seed, index);
    const { configuration: correct } = cib;
    const change = diff(cib, { ...cib, configuration: withStatement(correct, statement) });
    see({ type: 'mistake', machine, text, resources: resourcesOf(statement), configuration: correct });
    daemons.ask(machine, { type: 'change', change, user: 'root' }, (answer) => {
      const isSilent = answer.ok && (answer.value as { readonly warnings?: unknown }).warnings === undefined;
      see({ type: 'mistakeAnswered', machine, isAccepted: answer.ok, isSilentlyIgnored: isSilent && mustBeReported });
      if (answer.ok) events.after(mistakeLastsMs, () => this.#restore(correct));
    });
  }

  /** Restores an earlier configuration, except for the client's markers, and clears the failures. */
  #restore(configuration: Cib['configuration']): void {
    const chosen = this.#someNode('restore', this.#parts.events.now);
    const cib = chosen?.[1].cib;
    if (chosen === undefined || cib === undefined) return;
    this.#change(chosen[0], { ...cib, configuration: { ...configuration, tags: cib.configuration.tags } }, cib);
    this.#parts.daemons.ask(chosen[0], { type: 'cleanUp', isWhole: false }, () => undefined);
  }

  /** Changes a parameter of the first primitive among `instances`, which restarts it. */
  touch(instances: readonly string[]): void {
    const { plan, events } = this.#parts;
    const resource = plan.settings.resources.find(({ id, kind }) => kind === 'primitive' && instances.includes(id))?.id;
    if (resource !== undefined) this.command({ type: 'parameter', resource, value: events.now });
  }

  /** Simulates the operator updating the arbiter's key file some time after the cluster key is rotated. */
  #maintainArbiterKey(): void {
    const { arbiter, events, plan, machines } = this.#parts;
    if (arbiter === undefined || this.#isMaintainingArbiterKey) return;
    this.#isMaintainingArbiterKey = true;
    const check = (): void => {
      events.after(between(1000, 6000, plan.seed, 'arbiterKey', events.now), check);
      const some = this.#someNode('arbiterKey', events.now);
      const ring = some && (machines.get(some[0]).disk.read('keys') as KeyRing | undefined);
      const key = ring?.keys.find(({ primary }) => primary);
      if (key !== undefined && key.id > (arbiter.keyId ?? 0)) arbiter.putKey(key);
    };
    check();
  }

  /** Cleans up the resources that were blocked instead of their node being fenced. */
  #cleanUpBlocked(): void {
    const cib = this.#someNode('cleanUpBlocked', this.#parts.events.now)?.[1].cib;
    const failures = cib === undefined ? [] : fencingFailures(cib);
    const blocked = failures.filter(({ resource, node }) => whyNotFenced(failures, resource, node) !== undefined);
    for (const resource of new Set(blocked.map((failure) => failure.resource)))
      this.command({ type: 'cleanUp', resource });
  }

  #endMaintenance(): void {
    const cib = this.#someNode('endMaintenance', this.#parts.events.now)?.[1].cib;
    if (cib === undefined) return;
    for (const command of commandsToEndMaintenance(cib)) this.command(command);
  }

  #load(count: number): void {
    if (this.#isStopped) return;
    const { events, plan } = this.#parts;
    events.after(between(1, 2 * plan.settings.loadMs, plan.seed, 'load', count), () => this.#load(count + 1));
    const chosen = this.#someNode('load', count);
    const cib = chosen?.[1].cib;
    if (chosen === undefined || cib === undefined) return;
    const marker = `m${count}`;
    // Evict the oldest markers by number, not by position: a marker added to an old CIB can be listed among older ones.
    const old = cib.configuration.tags.map(({ id }) => Number(id.slice(1))).toSorted((a, b) => b - a);
    const oldest = old[MARKERS_KEPT - 1] ?? 0;
    const kept = cib.configuration.tags.filter(({ id }) => Number(id.slice(1)) >= oldest);
    const tags = [...kept, { id: marker, members: [] }];
    this.#change(chosen[0], { ...cib, configuration: { ...cib.configuration, tags } }, cib, marker);
  }

  #change(machine: number, wanted: Cib, cib: Cib, marker?: string, isUnchecked?: true): void {
    const change = diff(cib, wanted);
    if (change.edits.length === 0) return;
    const { daemons, see } = this.#parts;
    // Admission control has found an unchecked change valid only for the current configuration.
    const unchecked = isUnchecked && { isUnchecked, ifEpoch: (daemons.of(machine)?.cib ?? cib).version.epoch };
    daemons.ask(machine, { type: 'change', change, user: 'root', ...unchecked }, (answer) => {
      const { warnings = [] } = answer.ok ? (answer.value as { readonly warnings?: readonly Finding[] }) : {};
      for (const { text, fences } of this.careless === undefined ? [] : warnings)
        see({ type: 'remarked', machine, text, fences });
      if (answer.ok) see({ type: 'acknowledged', machine, marker, change });
      // A member of an earlier release would admit the rename of a running resource, and the cluster must survive it.
      else if (answer.code === 'refused' && answer.details?.['findings'] !== undefined && this.careless === undefined)
        this.#change(machine, wanted, cib, marker, true);
      else if (answer.code !== 'timedOut' && marker !== undefined)
        see({ type: 'changeRefused', marker, reason: answer.message });
    });
  }

  /** A random running member that has a CIB, preferably one with quorum. */
  #someNode(...names: readonly (string | number)[]): readonly [number, Running] | undefined {
    const able = this.#parts.daemons.all.filter(
      ([id, { cib }]) => cib !== undefined && this.roster.members.has(id % firstCopy),
    );
    const quorate = able.filter(([, running]) => running.quorum === 'held');
    const from = quorate.length > 0 ? quorate : able;
    return from.length === 0 ? undefined : pick(from, this.#parts.plan.seed, 'someNode', ...names);
  }
}
