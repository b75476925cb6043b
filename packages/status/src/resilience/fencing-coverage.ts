/** Determines which nodes can be fenced with the fence devices that currently work. */
import type { StatusReport } from '@systole/api';
import { type Cib, clusterOption, isFenceHost, watchdogTimeoutMs } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import { fenceDevices, fencerNodes } from '@systole/node';
import { type FenceDevice, levelsFor, watchdogDevice } from '@systole/stonith';

export interface CoverageFacts {
  readonly cib: Cib;
  readonly report: Pick<StatusReport, 'resources' | 'failures' | 'quorum'>;
  /** The members that could run a fence device. */
  readonly members: readonly string[];
  readonly at: Epoch;
  readonly timeZone: string;
}

export class FencingCoverage {
  readonly #facts: CoverageFacts;
  readonly #nodes: ReturnType<typeof fencerNodes>;
  /** The configured devices as each member sees them: a location constraint can forbid a member to use one. */
  readonly #byMember: ReadonlyMap<string, readonly FenceDevice[]>;
  readonly devices: readonly FenceDevice[];

  constructor(facts: CoverageFacts) {
    this.#facts = facts;
    this.#nodes = fencerNodes(facts.cib, facts);
    this.#byMember = new Map(facts.members.map((member) => [member, fenceDevices(facts.cib, member, facts).devices]));
    this.devices = [...this.#byMember.values()][0] ?? [];
  }

  get isEnabled(): boolean {
    return clusterOption(this.#facts.cib.configuration, 'fencing-enabled');
  }

  /** `without`: a device that is assumed to be lost. */
  canFence(target: string, without?: string): boolean {
    const works = (id: string): boolean =>
      id === watchdogDevice ? this.#hasWatchdog(target) : id !== without && this.#isUsable(id, target);
    const levels = levelsFor(target, this.#facts.cib.configuration.fencingLevels, this.#nodes);
    if (levels.length > 0) return levels.some((level) => level.every(works));
    return this.#hasWatchdog(target) || this.devices.some(({ id }) => works(id));
  }

  /** The devices that are configured for the node, whether they work or not. */
  configuredFor(target: string): readonly string[] {
    return this.devices.filter(({ parameters }) => isFenceHost(parameters, target)).map(({ id }) => id);
  }

  /** The device has failed, and the cluster could not start it anywhere since. */
  hasFailed(id: string): boolean {
    const { resources, failures } = this.#facts.report;
    const isWorking = resources.some((row) => row.rsc === id && row.nodes.length > 0 && !row.failed);
    return !isWorking && failures.some(({ resource }) => resource === id);
  }

  #isUsable(id: string, target: string): boolean {
    const isAllowed = [...this.#byMember].some(
      ([member, devices]) => member !== target && devices.some((device) => device.id === id && device.isAllowedHere),
    );
    return isAllowed && this.configuredFor(target).includes(id) && !this.hasFailed(id);
  }

  /** In two-node mode an isolated node keeps quorum and feeds its watchdog, so the watchdog does not fence it. */
  #hasWatchdog(target: string): boolean {
    const { cib, report } = this.#facts;
    const node = this.#nodes.find(({ name }) => name === target);
    if (node === undefined || node.isUnguarded === true || node.watchdogMs === 0) return false;
    return report.quorum.isTwoNode !== true && watchdogTimeoutMs(cib.configuration, node.watchdogMs) > 0;
  }
}
