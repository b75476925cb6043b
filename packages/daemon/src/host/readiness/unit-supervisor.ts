/**
 * Keeps anything but the cluster from running a managed service on this node: it prevents starts, or has them probed. It also prepares
 * the units for the cluster's own starts.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { UnitHazard } from '@systole/api';
import { type Cib, type ResourceHistory } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { type UnitService, unitServices } from '@systole/diagnostics/findings/service-units';
import { type Units, withParts } from '@systole/diagnostics/findings/unit-facts';
import { unitHazards } from '@systole/diagnostics/findings/unit-hazards';
import type { Logger } from '@systole/linux/system/log';
import type { StraySuspected } from '@systole/lrm';
import { programMs, reloadMs } from '@systole/machine/system/systemctl';
import { prepareUnits } from '@systole/machine/units/prepared-units';
import { canGuard, GuardDropIns, type Presence, updateLocks } from '@systole/machine/units/start-guards';
import { healthCheckProblem, type RunCommand } from '@systole/machine/units/unit-health-check';
import { UnitWatch } from '@systole/machine/units/units';
import type { AgentPlaces } from '@systole/ra';
import type { StatusSources } from '@systole/status/status-sources';
import { invocationOf, StrayWatch } from './stray-copies.ts';
import { guardedServices, presencesOn, wantedGuards } from './wanted-guards.ts';

export const daemonUnit = 'systoled.service';

const lookEveryMs = 1000;
/** A rule with a date can begin or end maintenance without a change of the CIB. */
const settingsValidMs = 30_000;

interface SupervisorParts {
  readonly sources: Pick<StatusSources, 'node' | 'now' | 'wall' | 'timeZone'>;
  readonly places: AgentPlaces;
  readonly run: RunCommand;
  readonly suspect: (input: StraySuspected) => void;
  readonly log: Logger;
}

export class UnitSupervisor {
  readonly #parts: SupervisorParts;
  readonly #watch: UnitWatch;
  readonly #dropIns = new GuardDropIns();
  readonly #strays: StrayWatch;
  #services: readonly UnitService[] = [];
  /** What `#services` was derived from. */
  #inputs: readonly unknown[] = [];
  #validUntil = 0;
  #history: readonly ResourceHistory[] | undefined;
  #units: Units = new Map();
  /** The names that `#units` answers. */
  #asked: readonly string[] = [];
  /**
   * Whether a unit is active is one of its facts, so they are read again after one has started or stopped. Only `inspect` updates
   * this, because it runs while the cluster is idle, and the query would otherwise compete with the starts of a failover.
   */
  #invocations = '';
  #reading: Promise<Units> | undefined;
  #isLooking = false;
  /** The drop-ins may not match `#services`. */
  #isOutdated = true;
  #problem: string | undefined;
  /** What the last preparation depended on. */
  #prepared: string | undefined;
  #preparing: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: SupervisorParts) {
    this.#parts = parts;
    this.#watch = new UnitWatch(parts.places.systemdUnits);
    this.#strays = new StrayWatch({ passesCheck: (service) => this.#passesCheck(service), suspect: parts.suspect });
  }

  readonly periodicCheck = {
    intervalMs: lookEveryMs,
    isNeeded: (): boolean => this.#isOutdated || this.#services.length > 0,
    run: (): void => void this.#look(),
  };

  /** Call after every turn of the node, so that the start of maintenance unlocks the units immediately. */
  update(): void {
    if (!this.#isMember) return;
    const hasNewSettings = this.#readSettings();
    const history = nodeState(this.#cib, this.#parts.sources.node.self)?.history;
    if (hasNewSettings) void this.#look();
    else if (history !== this.#history && this.#services.some(({ preventsExternalStart }) => preventsExternalStart))
      this.#attempt(() => this.#lock());
    this.#history = history;
  }

  /** Differs whenever the units have been read again. */
  get revision(): unknown {
    return this.#units;
  }

  /** The daemon's unit, the managed units and their parts, and what is wrong with them. */
  async inspect(): Promise<{
    readonly units: Units;
    readonly own: readonly string[];
    readonly hazards: readonly UnitHazard[];
  }> {
    this.#invocations = [...this.#units.values()].map(({ id }) => invocationOf(id)).join();
    await this.#reading;
    const units = await this.#read();
    const strays = this.#services
      .filter(({ id }) => this.#strays.responds(id))
      .map(({ id, unit = '' }) => ({ kind: 'stray', resource: id, unit }) as const);
    return {
      units,
      own: [...new Set(this.#names.flatMap((name) => withParts(name, units)))].filter((name) => units.has(name)),
      hazards: [...strays, ...unitHazards(this.#services, units, canGuard())],
    };
  }

  /** Gives the units that the cluster does not run their own settings back. */
  async close(): Promise<void> {
    this.#isClosed = true;
    // The daemon's exit must not wait long for a slow systemd.
    await Promise.race([Promise.allSettled([this.#preparing]), sleep(programMs, undefined, { ref: false })]);
    if (canGuard())
      await prepareUnits(this.#parts.places, [], programMs).catch((error: unknown) => this.#report(error));
  }

  get #cib(): Cib {
    return this.#parts.sources.node.cib;
  }

  /** Until then, the CIB may be outdated or empty. */
  get #isMember(): boolean {
    return this.#parts.sources.node.controller.state.dc !== undefined;
  }

  get #names(): readonly string[] {
    return [daemonUnit, ...this.#services.flatMap(({ units }) => units)];
  }

  /** Returns whether the settings have changed. */
  #readSettings(): boolean {
    const { node, now, wall, timeZone } = this.#parts.sources;
    const inputs = [this.#cib.configuration, maintenanceAttribute(this.#cib, node.self)];
    if (inputs.every((one, index) => one === this.#inputs[index]) && now() < this.#validUntil) return false;
    this.#inputs = inputs;
    this.#validUntil = now() + settingsValidMs;
    this.#attempt(() => {
      this.#services = unitServices(this.#cib, node.self, { now: wall(), timeZone });
      this.#isOutdated = true;
      this.#lock();
    });
    return true;
  }

  #read(): Promise<Units> {
    const names = this.#names;
    this.#reading ??= this.#watch
      .read(names, this.#parts.sources.now(), this.#invocations)
      .then((units) => {
        if (units.size > 0) [this.#units, this.#asked] = [units, names];
        return this.#units;
      })
      .finally(() => (this.#reading = undefined));
    return this.#reading;
  }

  async #look(): Promise<void> {
    if (this.#isLooking || !this.#isMember) return;
    this.#isLooking = true;
    try {
      this.#readSettings();
      const services = this.#services;
      await this.#reading;
      if (services.length > 0) await this.#read();
      this.#lock();
      const presences = presencesOn(this.#cib, this.#parts.sources.node.self);
      const stopped = this.#services.filter(
        ({ id, isReleased, isJob }) => !isReleased && !isJob && presences.get(id) === 'stopped',
      );
      this.#strays.update(stopped, this.#units, this.#parts.sources.now());
      const guarded = this.#guarded();
      if (guarded !== undefined) await this.#dropIns.update([...guarded.keys()]);
      await this.#prepare(services);
      this.#isOutdated = services !== this.#services;
      this.#problem = undefined;
    } catch (error) {
      this.#report(error);
    }
    this.#isLooking = false;
  }

  /** An init script may not use its unit, so that gets its drop-ins only when it is started. */
  async #prepare(services: readonly UnitService[]): Promise<void> {
    const managed = services.flatMap(({ agent, unit, isReleased, startTimeoutMs }) =>
      agent.class === 'systemd' && unit !== undefined && !isReleased ? [{ unit, startTimeoutMs }] : [],
    );
    if (!managed.every(({ unit }) => this.#asked.includes(unit))) return;
    // A unit may be installed later, or gain a part.
    const wanted = managed.filter(({ unit }) => this.#units.get(unit)?.isLoaded === true);
    const key = JSON.stringify([wanted, wanted.map(({ unit }) => withParts(unit, this.#units))]);
    if (key === this.#prepared || this.#isClosed || !canGuard()) return;
    // After a failure, the starts install the drop-ins. A retry every second would only add reloads.
    this.#prepared = key;
    this.#preparing = prepareUnits(this.#parts.places, wanted, reloadMs);
    await this.#preparing;
  }

  #lock(): void {
    const guarded = this.#guarded();
    // A triggered unit that is a resource itself has its own guard.
    const triggersOf = (name: string): readonly string[] =>
      this.#services.some(({ unit }) => unit === name) ? [] : (this.#units.get(name)?.triggeredBy ?? []);
    if (guarded !== undefined) updateLocks(guarded, triggersOf);
  }

  /** Undefined until the units and their parts are known, so that the locks from the boot stay until then. */
  #guarded(): ReadonlyMap<string, Presence> | undefined {
    const { self } = this.#parts.sources.node;
    const isKnown = guardedServices(this.#services).every(({ unit = '' }) => this.#asked.includes(unit));
    return isKnown ? wantedGuards(this.#cib, self, this.#services, this.#units) : undefined;
  }

  /** A check that cannot run says nothing about the service, and the active node reports it. */
  async #passesCheck(service: UnitService): Promise<boolean> {
    const { places, sources, run } = this.#parts;
    if (service.healthCheck === undefined) return false;
    return (await healthCheckProblem(service, { node: sources.node.self, places, run })) === undefined;
  }

  #attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#report(error);
    }
  }

  /** A lasting problem is logged once. */
  #report(error: unknown): void {
    if (String(error) !== this.#problem)
      this.#parts.log.warn({ event: 'units.failed', err: error }, 'could not check or guard the managed systemd units');
    this.#problem = String(error);
  }
}

const maintenanceAttribute = (cib: Cib, node: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get('maintenance');
