/** Determines which nodes can be fenced with the fence devices that currently work, and why the others cannot. */
import type { LossProblem } from '@systole/api';
import { clusterOption, isFenceHost, watchdogTimeoutMs } from '@systole/cib';
import { fixOf } from '@systole/diagnostics/findings/fence-devices';
import { sh } from '@systole/kernel';
import { fenceDevices, fencerNodes } from '@systole/node';
import { type FenceDevice, levelsFor, watchdogDevice, whyWatchdogFails } from '@systole/stonith';
import { isSingleMachine } from '@systole/stonith/devices';
import { fenceCheckResults } from './fence-checks.ts';
import { listed, type LossFacts, membersIn, pairFix } from './loss-facts.ts';
import type { Missing } from './missing-software.ts';

/** Why a device cannot fence a node. */
interface Defect {
  readonly reason: string;
  readonly fix: string;
}

export class FencingCoverage {
  readonly #facts: LossFacts;
  readonly #missing: readonly Missing[];
  readonly #nodes: ReturnType<typeof fencerNodes>;
  /** The ids of the devices that each online member may use: a location constraint can forbid it. */
  readonly #allowed: ReadonlyMap<string, ReadonlySet<string>>;
  readonly #defects = new Map<string, Defect | undefined>();
  #checks: ReturnType<typeof fenceCheckResults> | undefined;
  readonly devices: readonly FenceDevice[];

  constructor(facts: LossFacts, missing: readonly Missing[]) {
    this.#facts = facts;
    this.#missing = missing;
    this.#nodes = fencerNodes(facts.cib, facts);
    const byMember = membersIn(facts, 'online').map(
      (member) => [member, fenceDevices(facts.cib, member, facts).devices] as const,
    );
    this.#allowed = new Map(
      byMember.map(([member, devices]) => [
        member,
        new Set(devices.filter((one) => one.isAllowedHere).map(({ id }) => id)),
      ]),
    );
    this.devices = byMember[0]?.[1] ?? [];
  }

  get isEnabled(): boolean {
    return clusterOption(this.#facts.cib.configuration, 'fencing-enabled');
  }

  /** `without`: a device that is assumed to be lost. */
  canFence(target: string, without?: string): boolean {
    return this.#workingLevels(target).some((level) => without === undefined || !level.includes(without));
  }

  /** Whether every way to fence the node needs its BMC, which loses power together with the node. */
  dependsOnBmc(target: string): boolean {
    const levels = this.#workingLevels(target);
    const isBmc = (id: string): boolean => this.devices.some((one) => one.id === id && isSingleMachine(one));
    return levels.length > 0 && levels.every((level) => level.some(isBmc));
  }

  #workingLevels(target: string): readonly (readonly string[])[] {
    const levels = this.#levelsFor(target);
    // Unless the levels give the watchdog a place, it is the last resort.
    const ways = levels.flat().includes(watchdogDevice) ? levels : [...levels, [watchdogDevice]];
    return ways.filter((level) => level.every((id) => this.defectOf(id, target) === undefined));
  }

  isAllowed(id: string, member: string): boolean {
    return this.#allowed.get(member)?.has(id) === true;
  }

  /** The problem of a node that cannot be fenced, with the defect of the first device that is meant for it. */
  problemOf(target: string): LossProblem {
    const hasWatchdogs = watchdogTimeoutMs(this.#facts.cib.configuration, 1) > 0;
    const meant = [...this.#levelsFor(target).flat(), ...(hasWatchdogs ? [watchdogDevice] : [])];
    const [defect] = meant.flatMap((id) => this.defectOf(id, target) ?? []);
    const shared = this.devices.find((device) => this.#switchesSeveral(device));
    const alternative = shared === undefined ? '' : `; or, if ${shared.id} also controls ${target}, ${addHost(target)}`;
    const missingFix =
      this.devices.length === 0
        ? 'configure a fence device or a watchdog for each node'
        : `configure a fence device for ${target}${alternative}`;
    return {
      kind: 'fencing',
      text: `${target} cannot be fenced, which blocks recovery${defect === undefined ? '' : ` (${defect.reason})`}`,
      fix:
        (this.#nodes.some(({ name, isRemote }) => name === target && isRemote === true)
          ? undefined
          : pairFix(this.#facts)) ??
        defect?.fix ??
        missingFix,
    };
  }

  /** Only a device that already fences several nodes is known to have an outlet for each. */
  #switchesSeveral(device: FenceDevice): boolean {
    const isFlawed = this.#facts.unusableDevices?.some((one) => one.device === device.id) === true;
    const hosts = this.#nodes.filter(({ name }) => isFenceHost(device.parameters, name));
    return !isFlawed && !isSingleMachine(device) && hosts.length > 1;
  }

  /** Without a topology, each device that is configured for the node is a level of its own. */
  #levelsFor(target: string): readonly (readonly string[])[] {
    const levels = levelsFor(target, this.#facts.cib.configuration.fencingLevels, this.#nodes);
    if (levels.length > 0) return levels;
    return this.devices.filter(({ parameters }) => isFenceHost(parameters, target)).map(({ id }) => [id]);
  }

  /** Undefined if the device, or the target's watchdog, works. */
  defectOf(id: string, target: string): Defect | undefined {
    const key = `${id} ${target}`;
    if (!this.#defects.has(key))
      this.#defects.set(key, id === watchdogDevice ? this.#watchdogDefect(target) : this.#deviceDefect(id, target));
    return this.#defects.get(key);
  }

  #deviceDefect(id: string, target: string): Defect | undefined {
    const device = this.devices.find((one) => one.id === id);
    if (device === undefined)
      return {
        reason: `its fencing level uses ${id}, which is not a fence device`,
        fix: 'correct the levels: systole configure edit fencing_topology',
      };
    if (!isFenceHost(device.parameters, target))
      return {
        reason: `its fencing level uses ${id}, which does not list it`,
        fix: this.#switchesSeveral(device)
          ? `if ${id} controls ${target}, ${addHost(target)}; otherwise correct the level`
          : `use a device of ${target} in its level: systole configure edit fencing_topology`,
      };
    const unusable = this.#facts.unusableDevices?.find((one) => one.device === id && one.target === target);
    if (unusable !== undefined) return { reason: unusable.reason, fix: fixOf(unusable) };
    const rows = this.#facts.report.resources.filter(({ rsc }) => rsc === id);
    if (rows.some(({ flags }) => flags.includes('disabled')) && ![...this.#allowed.values()].some((ids) => ids.has(id)))
      return { reason: `fence device ${id} is stopped`, fix: `start it: ${sh`systole resource start ${id}`}` };
    const others = [...this.#allowed.keys()].filter((member) => member !== target);
    const allowed = others.filter((member) => this.isAllowed(id, member));
    if (allowed.length === 0)
      return {
        reason: `fence device ${id} is banned from ${listed(others)}`,
        fix: `allow ${id} on another node; to see its constraints, run: ${sh`systole resource constraints ${id}`}`,
      };
    const installed = allowed.filter(
      (member) => !this.#missing.some(({ resource, node }) => resource === id && node === member),
    );
    if (installed.length === 0)
      return {
        reason: `${device.agent.type} is not installed on ${listed(allowed)}`,
        fix: `install ${device.agent.type} on ${listed(allowed)}, then run: ${sh`systole resource refresh ${id}`}`,
      };
    return this.#observedDefect(id, target, installed);
  }

  /** What the device's operations and checks have shown. `installed`: the other members that can use it. */
  #observedDefect(id: string, target: string, installed: readonly string[]): Defect | undefined {
    this.#checks ??= fenceCheckResults(this.#facts);
    const result = this.#checks.find((one) => one.device.id === id && one.target === target)?.result;
    // A result is newer than any failure, and the fencer uses a device whether or not its resource is started.
    if (result === 'ok') return undefined;
    const rows = this.#facts.report.resources.filter(({ rsc }) => rsc === id);
    const workingOn = rows.filter(({ failed }) => !failed).flatMap(({ nodes }) => nodes);
    const failures = this.#facts.report.failures.filter(
      ({ resource, node }) => resource === id && !workingOn.includes(node),
    );
    const hasFailedOnAll = installed.every((member) => failures.some(({ node }) => node === member));
    const [failure] = failures;
    if (failure !== undefined && (workingOn.length === 0 || hasFailedOnAll))
      return {
        reason: `fence device ${id} has failed on ${listed([...new Set(failures.map(({ node }) => node))])}`,
        fix: `repair fence device ${id} (${sh`systole stonith test ${id}`}), then run: ${sh`systole resource cleanup ${id}`}`,
      };
    const test = sh`systole stonith test ${id} status ${target}`;
    if (result === 'off' || result === 'failed')
      return {
        reason: `fence device ${id} ${result === 'off' ? 'reports it as powered off, although it is online' : 'does not know it, or is not responding'}`,
        fix: `check the address of ${id}, and the plug of ${target} in its port or pcmk_host_map: ${test}`,
      };
    if (result !== 'unlisted') return undefined;
    return {
      reason: `fence device ${id} does not know it`,
      fix: `set the port of ${target} in pcmk_host_map of ${id}, and check it: ${test}`,
    };
  }

  #watchdogDefect(target: string): Defect | undefined {
    const { cib, report } = this.#facts;
    const node = this.#nodes.find(({ name }) => name === target);
    if (watchdogTimeoutMs(cib.configuration, 1) === 0)
      return {
        reason: 'its fencing level uses the watchdog, but fencing-watchdog-timeout is not set',
        fix: 'set fencing-watchdog-timeout, or remove the watchdog from the level',
      };
    // In two-node mode an isolated node keeps quorum and feeds its watchdog.
    if (report.quorum.isTwoNode === true)
      return {
        reason: 'watchdog fencing does not work in two-node mode',
        fix: 'add an arbiter (systole quorum device add), or configure a fence device for each node',
      };
    const reason = whyWatchdogFails(node, watchdogTimeoutMs(cib.configuration, node?.watchdogMs ?? 1));
    if (reason === undefined) return undefined;
    const watchdog = 'give the node a watchdog with a timeout below fencing-watchdog-timeout (systole sbd configure)';
    return {
      reason,
      fix: node?.isRemote === true ? 'configure a fence device for the remote node' : `${watchdog}, or a fence device`,
    };
  }
}

const addHost = (node: string): string => `add ${node} to its pcmk_host_list, or with its plug to its pcmk_host_map`;
