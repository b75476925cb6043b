/** Checks every few seconds whether this machine could take over from another, and publishes what it finds. */
import process from 'node:process';
import type { Configuration, ResourceHistory } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { unitsOf } from '@systole/diagnostics/findings/service-units';
import { defined, epoch } from '@systole/kernel';
import type { Logger } from '@systole/linux/system/log';
import { fenceDevices, fencerNodes } from '@systole/node';
import type { AgentPlaces } from '@systole/ra';
import { memberFacts } from '@systole/status/finding-facts';
import { formatReadiness, type Readiness, readinessAttribute } from '@systole/status/resilience/readiness';
import type { StatusSources } from '@systole/status/status-sources';
import type { Backend } from '../../http/request/backend.ts';
import { BundleWatch } from './bundles.ts';
import { type ConfiguredService, configuredServices, lastAction } from './configured-services.ts';
import { FenceHostWatch } from './fence-hosts.ts';
import { PendingUpdates } from './pending-updates.ts';
import { SoftwareWatch } from './software.ts';
import { UnitWatch } from './units.ts';

const checkEveryMs = 3000;
/** After a change of the configuration, the check follows as soon as the cluster has been idle for this long. */
const afterChangeMs = 200;
/** In a large cluster, the checks are spaced so that they take at most 1/200 of the time. */
const checkShare = 200;
const checkEveryMaxMs = 30_000;
const daemonUnit = 'systoled.service';

interface ReadinessParts {
  readonly sources: Pick<StatusSources, 'node' | 'now' | 'wall' | 'timeZone'>;
  readonly places: AgentPlaces;
  readonly runDirectory: string;
  /** Where the executor for bundle replicas is installed. */
  readonly runtimes: string;
  readonly deviceProblem: () => string | undefined;
  readonly request: Backend['request'];
  readonly log: Logger;
}

export class ReadinessReporter {
  readonly #parts: ReadinessParts;
  readonly #units: UnitWatch;
  readonly #software: SoftwareWatch;
  readonly #updates: PendingUpdates;
  readonly #bundles: BundleWatch;
  readonly #fenceHosts: FenceHostWatch;
  #timer: NodeJS.Timeout | undefined;
  #isChecking = false;
  #isStopped = false;
  #seen: Configuration | undefined;
  #checked: Configuration | undefined;
  #services: readonly ConfiguredService[] = [];

  constructor(parts: ReadinessParts) {
    this.#parts = parts;
    this.#units = new UnitWatch(parts.places.systemdUnits);
    this.#software = new SoftwareWatch(parts.places);
    this.#updates = new PendingUpdates(parts.runDirectory);
    this.#bundles = new BundleWatch(parts.runtimes);
    this.#fenceHosts = new FenceHostWatch(parts.request, () => this.#isIdle);
  }

  /** Call after every turn of the node. The first call starts the checks. */
  update(): void {
    const { configuration } = this.#parts.sources.node.cib;
    if (configuration === this.#seen) return;
    // Further changes do not postpone a check that is already due.
    const isDue = this.#seen !== this.#checked;
    this.#seen = configuration;
    if (!isDue) this.#schedule(afterChangeMs);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  get #isIdle(): boolean {
    const { isSettled, quorum } = this.#parts.sources.node.controller.state;
    return isSettled && quorum === 'held';
  }

  #schedule(delayMs: number): void {
    clearTimeout(this.#timer);
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#run(), delayMs);
  }

  async #run(): Promise<void> {
    const { node, now } = this.#parts.sources;
    if (this.#isChecking || !this.#isIdle) return this.#schedule(afterChangeMs);
    this.#isChecking = true;
    const begin = process.threadCpuUsage();
    try {
      const value = formatReadiness(await this.#check(now()));
      if (value !== (transientAttributes(nodeState(node.cib, node.self)).get(readinessAttribute) ?? null))
        await this.#parts.request({
          type: 'setAttributes',
          node: node.self,
          values: { [readinessAttribute]: value },
          isPrivate: true,
        });
    } catch (error) {
      this.#parts.log.warn(
        { event: 'readiness.failed', err: error },
        'could not check the installed software and services',
      );
    }
    this.#isChecking = false;
    const { user, system } = process.threadCpuUsage(begin);
    const spacingMs = Math.min(Math.max(checkEveryMs, (checkShare * (user + system)) / 1000), checkEveryMaxMs);
    this.#schedule(this.#checked === node.cib.configuration ? spacingMs : afterChangeMs);
  }

  async #check(at: number): Promise<Readiness> {
    const { node, now } = this.#parts.sources;
    const { configuration } = node.cib;
    if (configuration.resources !== this.#checked?.resources) this.#services = configuredServices(configuration);
    this.#checked = configuration;
    const history = nodeState(node.cib, node.self)?.history ?? [];
    this.#askFenceDevices(history, at);
    const owners = this.#services.flatMap((service) => unitsOf(service.agentName).map((unit) => ({ unit, service })));
    const units = await this.#units.read([daemonUnit, ...owners.map(({ unit }) => unit)], at);
    return {
      missing: await this.#software.check(this.#services, history, units),
      unreadyBundles: await this.#bundles.check(configuration, history, at),
      unknownHosts: this.#fenceHosts.unknown,
      downLinks: memberFacts(node.messagingStatus(now()), (id) => node.nodeName(id)).downLinks,
      enabledUnits: owners
        .filter(({ unit, service }) => service.isSingle && units.get(unit)?.fileState === 'enabled')
        .map(({ unit, service }) => ({ unit, resource: service.id })),
      ...(units.size === 0 ? {} : await this.#updates.check([...units.keys()], at)),
      ...defined({ deviceProblem: this.#parts.deviceProblem() }),
      ...(units.get(daemonUnit)?.fileState === 'disabled' ? { isDisabledAtBoot: true } : {}),
    };
  }

  /** A device may take many seconds, so its answer is published by a check of its own. */
  #askFenceDevices(history: readonly ResourceHistory[], now: number): void {
    const { node, wall, timeZone } = this.#parts.sources;
    const configured = new Set(this.#services.filter(({ agent }) => agent.class === 'stonith').map(({ id }) => id));
    const running = history.filter((entry) => configured.has(entry.id) && isStarted(entry)).map(({ id }) => id);
    const time = { at: epoch(wall()), timeZone };
    const devices =
      running.length === 0
        ? []
        : fenceDevices(node.cib, node.self, time).devices.filter(
            ({ id, isAllowedHere }) => isAllowedHere && running.includes(id),
          );
    const nodes = devices.length === 0 ? [] : fencerNodes(node.cib, time).map(({ name }) => name);
    void this.#fenceHosts
      .update(devices, nodes, now)
      .then((hasAsked) => hasAsked && nodes.length > 0 && this.#schedule(0));
  }
}

function isStarted(entry: ResourceHistory): boolean {
  const last = lastAction(entry);
  return last !== undefined && last.operation !== 'stop' && last.exitCode === 0;
}
