/** Checks whether this machine could take over from another, and publishes what it finds. */
import process from 'node:process';
import { type Configuration, type ResourceHistory, factUpdate, stated } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { isCommandAgent, isComposeAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { defined, epoch } from '@systole/kernel';
import type { Logger } from '@systole/linux/system/log';
import { Rehearsals } from '@systole/machine/rehearsal/rehearsals';
import { DataWatch, type ObservedRun } from '@systole/machine/survey/data-watch';
import type { SocketFinder } from '@systole/machine/survey/socket-finder';
import { PathWatch } from '@systole/machine/system/path-watch';
import { type ConfiguredService, configuredServices } from '@systole/machine/units/configured-services';
import type { AgentPlaces } from '@systole/ra';
import { memberFacts } from '@systole/status/finding-facts';
import { fenceChecks, isOnline } from '@systole/status/resilience/fence-checks';
import { type Readiness, readinessFact } from '@systole/status/resilience/readiness';
import type { StatusSources } from '@systole/status/status-sources';
import type { Backend } from '../../http/request/backend.ts';
import { AgentWatch } from './agent-programs.ts';
import { BundleWatch } from './bundles.ts';
import { recordDataNodes } from './data-node-recorder.ts';
import { FenceHostWatch } from './fence-hosts.ts';
import { PortWatch } from './listening-ports.ts';
import type { LocalDataMarks } from './local-data-marks.ts';
import { missingFor } from './missing-for.ts';
import { packageDatabases, PendingUpdates } from './pending-updates.ts';
import { daemonUnit, type UnitSupervisor } from './unit-supervisor.ts';

/** For what the daemon already knows: its links, the quorum device, the fence devices and where data is kept. */
const checkEveryMs = 3000;
/** For files, units and sockets. A change of a watched file or of a unit is inspected immediately. */
const inspectEveryMs = 15_000;
/** After a change of the configuration, the check follows as soon as the cluster has been idle for this long. */
const afterChangeMs = 200;
/** In a large cluster, the checks are spaced so that they take at most 1/200 of the time. */
const checkShare = 200;
const checkEveryMaxMs = 30_000;
/** Up to this many resources, a check is cheap enough to follow every transition. */
const eagerServicesMax = 100;

interface ReadinessParts {
  readonly sources: Pick<StatusSources, 'node' | 'now' | 'wall' | 'timeZone'>;
  readonly places: AgentPlaces;
  readonly units: Pick<UnitSupervisor, 'inspect' | 'revision'>;
  readonly localData: Pick<LocalDataMarks, 'record'>;
  readonly sockets: Pick<SocketFinder, 'socketsOf'>;
  readonly runDirectory: string;
  /** Where the executor for bundle replicas is installed. */
  readonly runtimes: string;
  readonly deviceProblem: () => string | undefined;
  readonly request: Backend['request'];
  readonly log: Logger;
}

const movesItsCheck = ({ agent }: ConfiguredService): boolean =>
  agent.class === 'stonith' || ownUnit(agent) !== undefined || isComposeAgent(agent) || isCommandAgent(agent);

export class ReadinessReporter {
  readonly #parts: ReadinessParts;
  readonly #agents: AgentWatch;
  readonly #updates: PendingUpdates;
  readonly #bundles: BundleWatch;
  readonly #ports: PortWatch;
  readonly #rehearsals: Rehearsals;
  readonly #files = new PathWatch(
    (path) => {
      this.#rehearsals.changed(path);
      this.#checkSoon();
    },
    (path) => this.#rehearsals.changed(path),
  );
  readonly #fenceHosts: FenceHostWatch;
  readonly #data: DataWatch;
  #timer: NodeJS.Timeout | undefined;
  #isChecking = false;
  #isRecording = false;
  #isStopped = false;
  /** Something has changed since the latest check began. */
  #isOutdated = false;
  #wasIdle = false;
  #inspected: { readonly at: number; readonly readiness: Readiness } | undefined;
  #unitRevision: unknown;
  #seen: Configuration | undefined;
  #checked: Configuration | undefined;
  #services: readonly ConfiguredService[] = [];

  constructor(parts: ReadinessParts) {
    this.#parts = parts;
    this.#agents = new AgentWatch(parts.places);
    this.#rehearsals = new Rehearsals((err, resource) =>
      parts.log.warn({ event: 'readiness.failed', err }, `could not test whether ${resource} would start`),
    );
    this.#ports = new PortWatch(parts.sockets);
    this.#updates = new PendingUpdates(parts.runDirectory);
    this.#bundles = new BundleWatch(parts.runtimes);
    this.#data = new DataWatch({
      places: parts.places,
      now: parts.sources.now,
      resultChanged: () => this.#checkSoon(),
      failed: (err, resource = 'a service') =>
        parts.log.warn({ event: 'readiness.failed', err }, `could not find where ${resource} keeps its data`),
    });
    this.#fenceHosts = new FenceHostWatch({
      request: parts.request,
      now: parts.sources.now,
      isIdle: () => this.#isIdle,
      isOnline: (name) => isOnline(parts.sources.node.cib, name),
      resultChanged: () => this.#checkSoon(),
    });
  }

  /** Call after every turn of the node. The first call starts the checks. */
  update(): void {
    const { configuration } = this.#parts.sources.node.cib;
    // A transition may have moved a fence device or a service, and its check with it.
    const hasSettled = this.#isIdle && !this.#wasIdle && this.#services.some(movesItsCheck);
    if (configuration !== this.#seen || (hasSettled && this.#services.length <= eagerServicesMax)) this.#checkSoon();
    if (this.#parts.units.revision !== this.#unitRevision) this.#checkSoon();
    this.#seen = configuration;
    this.#unitRevision = this.#parts.units.revision;
    this.#wasIdle = this.#isIdle;
  }

  /** Further changes do not postpone a check that is already due. */
  #checkSoon(): void {
    if (!this.#isOutdated) this.#schedule(afterChangeMs);
    this.#isOutdated = true;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  get #isIdle(): boolean {
    const { node } = this.#parts.sources;
    const { isSettled, quorum } = node.controller.state;
    return (isSettled || node.isOnlyRecovering) && quorum === 'held';
  }

  #schedule(delayMs: number): void {
    clearTimeout(this.#timer);
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#run(), delayMs);
  }

  async #run(): Promise<void> {
    const { node, now } = this.#parts.sources;
    if (this.#isChecking || !this.#isIdle) return this.#schedule(afterChangeMs);
    this.#isChecking = true;
    if (this.#isOutdated) this.#inspected = undefined;
    this.#isOutdated = false;
    const begin = process.threadCpuUsage();
    try {
      const readiness = stated(readinessFact, await this.#check(now()));
      const update = factUpdate(node.cib, node.self, readiness);
      if (update !== undefined) await this.#parts.request(update);
    } catch (error) {
      this.#parts.log.warn(
        { event: 'readiness.failed', err: error },
        'could not check the installed software and services',
      );
    }
    this.#isChecking = false;
    const { user, system } = process.threadCpuUsage(begin);
    const spacingMs = Math.min(Math.max(checkEveryMs, (checkShare * (user + system)) / 1000), checkEveryMaxMs);
    this.#schedule(this.#isOutdated ? afterChangeMs : spacingMs);
  }

  async #check(at: number): Promise<Readiness> {
    const { node, now } = this.#parts.sources;
    this.#askFenceDevices();
    const { configuration } = node.cib;
    if (configuration.resources !== this.#checked?.resources) this.#services = configuredServices(configuration);
    this.#checked = configuration;
    const history = nodeState(node.cib, node.self)?.history ?? [];
    const runs = this.#data.check(configuration, this.#services, history);
    await this.#parts.localData.record(configuration, runs);
    this.#recordDataNodes(runs);
    if (this.#inspected === undefined || at - this.#inspected.at >= inspectEveryMs)
      this.#inspected = { at, readiness: await this.#inspect(history, at) };
    return {
      ...this.#inspected.readiness,
      data: runs.map(({ resource, directories }) => ({ resource, directories })),
      downLinks: memberFacts(node.messagingStatus(now()), (id) => node.nodeName(id)).downLinks,
      ...defined({ fenceChecks: this.#fenceHosts.results, deviceProblem: this.#parts.deviceProblem() }),
    };
  }

  async #inspect(history: readonly ResourceHistory[], at: number): Promise<Readiness> {
    const { node } = this.#parts.sources;
    const { configuration } = node.cib;
    const { units, own, hazards } = await this.#parts.units.inspect();
    const { obstacles, paths, ...rehearsed } = await this.#rehearsals.check(
      this.#services,
      units,
      history,
      at,
      node.self,
    );
    const agents = await this.#agents.check(this.#services, history);
    await this.#files.set([...paths, ...this.#agents.paths, ...packageDatabases]);
    return {
      ...rehearsed,
      missing: [...agents, ...obstacles.map(missingFor)],
      unreadyBundles: await this.#bundles.check(configuration, history, at),
      unitHazards: hazards,
      ...(units.size === 0 ? {} : await this.#updates.check(own, at)),
      ...(units.size === 0 ? {} : await this.#ports.check(this.#services, node.cib, node.self, at)),
      ...(units.get(daemonUnit)?.fileState === 'disabled' ? { isDisabledAtBoot: true } : {}),
    };
  }

  /** A change of the configuration waits for the disks, and must not delay the other checks. */
  #recordDataNodes(runs: readonly ObservedRun[]): void {
    if (this.#isRecording) return;
    this.#isRecording = true;
    const { sources, request, log } = this.#parts;
    void recordDataNodes(
      { node: sources.node, request, log },
      { observed: runs, mountsOf: (id) => this.#data.mountsOf(id) },
    )
      .catch((err: unknown) =>
        log.warn({ event: 'readiness.failed', err }, 'cannot record where the data of a service is'),
      )
      .finally(() => (this.#isRecording = false));
  }

  /** A device may take many seconds, so its answer is published by a check of its own. */
  #askFenceDevices(): void {
    const { node, wall, timeZone } = this.#parts.sources;
    const checks = fenceChecks(node.cib, { at: epoch(wall()), timeZone });
    void this.#fenceHosts.update(checks.filter(({ member }) => member === node.self));
  }
}
