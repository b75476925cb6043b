/**
 * Looks after the floating addresses on a member: publishes link problems for the policy engine, clears the failures that
 * a link problem caused, and tells the prober where each address is.
 *
 * It also lists the tracked resources in a file for their agent. The monitor of a listed resource restores a deleted
 * address, and leaves a lost link to the cluster. Unmanaged resources are not listed, because nothing may be changed for
 * them.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Configuration,
  describeLinkProblem,
  type FactRequest,
  factUpdate,
  type LinkProblem,
  nodeFacts,
  type NodeState,
  statedFor,
} from '@systole/cib';
import { failureAttributes, nodeState } from '@systole/crm';
import type { KernelEvents } from '@systole/linux/native/kernel-events';
import { errorText } from '@systole/linux/system/error-text';
import { replaceUnflushed } from '@systole/linux/system/replace-file';
import type { Backend } from '../../http/request/backend.ts';
import type { AddressProber, ProbedAddress } from '../announcer/address-prober.ts';
import { gatewayFinder } from './gateway-finder.ts';
import { gateways, kernelLinks } from './kernel-links.ts';
import { LinkConditions } from './link-conditions.ts';
import { type TrackedAddress, trackedAddresses } from './tracked-addresses.ts';

/** Polling interval without kernel events, and the delay before a failed update is sent again. */
const pollIntervalMs = 500;
/** Minimum interval between checks. A machine with many containers can produce floods of changes. */
const checkIntervalMinMs = 10;
/** The kernel events do not cover routes, so a new gateway is noticed by polling. */
const routeIntervalMs = 5000;

interface AddressHost {
  readonly events: KernelEvents | undefined;
  /** The directory in which agents keep their state. */
  readonly agentState: string;
  readonly prober: AddressProber | undefined;
}

type AddressTrackerParts = AddressHost & Pick<Backend, 'node' | 'request' | 'record' | 'wall' | 'timeZone'>;

type Task = 'file' | 'check' | 'events';

export class AddressTracker {
  readonly #parts: AddressTrackerParts;
  readonly #file: string;
  readonly #conditions = new LinkConditions(kernelLinks);
  #configuration: Configuration | undefined;
  #ownState: NodeState | undefined;
  #addresses: readonly TrackedAddress[] = [];
  #problems: ReadonlyMap<string, LinkProblem> = new Map();
  #hasEvents: boolean | undefined;
  #isPublishing = false;
  /** The last error of each task that has not succeeded since. */
  readonly #errors = new Map<Task, string>();
  #isStopped = false;
  #checkedAt = -Infinity;
  #timer: { readonly at: number; readonly handle: NodeJS.Timeout } | undefined;

  constructor(parts: AddressTrackerParts) {
    this.#parts = parts;
    this.#file = join(parts.agentState, 'vip.tracked');
  }

  /** Why link tracking does not work at the moment. Without kernel events it still works, by polling. */
  get problem(): string | undefined {
    return this.#addresses.length === 0 ? undefined : (this.#errors.get('file') ?? this.#errors.get('check'));
  }

  /** Follows the CIB. Call it after every turn; it does nothing unless something relevant has changed. */
  update(): void {
    if (this.#isStopped) return;
    const { node, wall, timeZone } = this.#parts;
    const { cib } = node;
    if (cib.configuration !== this.#configuration) {
      this.#configuration = cib.configuration;
      this.#addresses = trackedAddresses(cib, node.self, { now: wall(), timeZone });
      this.#writeFile();
      this.#check();
    }
    if (this.#addresses.length === 0) return;
    const ownState = nodeState(cib, node.self);
    if (ownState?.transientAttributes !== this.#ownState?.transientAttributes) this.#publish();
    this.#ownState = ownState;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer?.handle);
    this.#addresses = [];
    this.#writeFile();
  }

  #probed(
    { resource, interfaces, routed, isManaged, guarded }: TrackedAddress,
    gatewayOf: ReturnType<typeof gatewayFinder>,
  ): readonly ProbedAddress[] {
    if (!isManaged || guarded === undefined) return [];
    const { addresses, ...settings } = guarded;
    const main = routed === undefined ? interfaces[0] : this.#conditions.interfaceOf(routed);
    const placed = main === undefined ? [] : addresses.map((one) => ({ interface: main, ...one }));
    const gateway = placed[0] && gatewayOf(placed[0]);
    return [{ resource, placed, gateway, hasLink: !this.#problems.has(resource), ...settings }];
  }

  #writeFile(): void {
    const listed = this.#addresses.filter(({ isManaged }) => isManaged);
    this.#guarded('file', () => {
      if (listed.length === 0) return rmSync(this.#file, { force: true });
      replaceUnflushed(this.#file, ` ${listed.map(({ resource }) => resource).join(' ')} \n`, 0o644);
    });
  }

  #checkAt(at: number): void {
    if (this.#isStopped || (this.#timer !== undefined && this.#timer.at <= at)) return;
    clearTimeout(this.#timer?.handle);
    this.#timer = {
      at,
      handle: setTimeout(() => this.#check(), Math.max(0, Math.ceil(at - performance.now()))).unref(),
    };
  }

  #check(): void {
    clearTimeout(this.#timer?.handle);
    this.#timer = undefined;
    if (this.#isStopped) return;
    const now = performance.now();
    this.#checkedAt = now;
    if (this.#addresses.length > 0 && !this.#listen()) this.#checkAt(now + pollIntervalMs);
    if (this.#errors.has('file')) this.#writeFile();
    const hasChecked = this.#guarded('check', () => {
      const { problems, recovered, recheckAt } = this.#conditions.check(this.#addresses, now);
      this.#log(problems);
      this.#problems = problems;
      const floating = this.#addresses.flatMap(({ guarded }) => guarded?.addresses.map(({ address }) => address) ?? []);
      const gatewayOf = gatewayFinder(floating.length === 0 ? [] : gateways(), floating);
      this.#parts.prober?.track(this.#addresses.flatMap((address) => this.#probed(address, gatewayOf)));
      if (floating.length > 0) this.#checkAt(now + routeIntervalMs);
      for (const resource of recovered) this.#clearFailures(resource);
      this.#publish();
      if (recheckAt !== undefined) this.#checkAt(recheckAt);
    });
    if (!hasChecked || this.#errors.has('file')) this.#checkAt(now + 10 * pollIntervalMs);
  }

  /** Subscribes to the kernel's notifications once. Returns false if they are unavailable. */
  #listen(): boolean {
    const { events } = this.#parts;
    const changed = (): void => {
      const due = this.#checkedAt + checkIntervalMinMs;
      if (due <= performance.now()) this.#check();
      else this.#checkAt(due);
    };
    this.#hasEvents ??= events !== undefined && this.#guarded('events', () => events.onNetworkChange(changed));
    return this.#hasEvents;
  }

  #log(problems: ReadonlyMap<string, LinkProblem>): void {
    const { node, record } = this.#parts;
    for (const { resource } of this.#addresses) {
      const [before, now] = [this.#problems.get(resource), problems.get(resource)];
      const about = { node: node.self, resource };
      if (before === undefined && now !== undefined)
        record('warn', 'address.linkLost', `${node.self} cannot serve ${resource}: ${describeLinkProblem(now)}`, about);
      else if (before !== undefined && now === undefined)
        record('info', 'address.linkRestored', `${node.self} can serve ${resource} again`, about);
    }
  }

  /** An operation may have failed before the cluster knew of the link problem. */
  #clearFailures(resource: string): void {
    const { node, request } = this.#parts;
    if (failureAttributes(node.cib, node.self, { resource }).length === 0) return;
    void request({ type: 'cleanUp', resource, node: node.self, isWhole: false });
  }

  #unpublished(): FactRequest | undefined {
    const { cib, self } = this.#parts.node;
    return factUpdate(cib, self, statedFor(nodeFacts.linkProblem, this.#problems));
  }

  #publish(): void {
    const update = this.#isPublishing ? undefined : this.#unpublished();
    if (update === undefined) return;
    this.#isPublishing = true;
    void this.#parts.request(update).finally(() => {
      this.#isPublishing = false;
      const rest = this.#unpublished();
      if (rest === undefined) return;
      const hasFailed = JSON.stringify(rest) === JSON.stringify(update);
      this.#checkAt(performance.now() + (hasFailed ? pollIntervalMs / 5 : 0));
    });
  }

  /** Logs an error and returns false, so that a full run directory or a lack of file descriptors stops no service. */
  #guarded(task: Task, work: () => void): boolean {
    try {
      work();
      this.#errors.delete(task);
      return true;
    } catch (error) {
      const text = `cannot track the links of floating addresses: ${errorText(error)}`;
      if (!this.#errors.has(task)) this.#parts.record('warn', 'watch.failed', text, { node: this.#parts.node.self });
      this.#errors.set(task, errorText(error));
      return false;
    }
  }
}
