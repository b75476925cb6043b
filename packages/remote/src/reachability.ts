/**
 * Checks whether this member can reach remote nodes that some member has failed to connect to.
 *
 * All members probe such a node as soon as one of them has failed. The cluster therefore knows after one timeout, not one per
 * member, whether any member can reach the node. The probe is repeated while the failure is on record. A probe opens its own
 * link and does not take the node over.
 */
import { type Cib, configuredRemotes, failCountName, type RemoteAddress } from '@systole/cib';
import { holderOf, transientAttributes } from '@systole/crm';
import { elapsed, type Instant, later, type StepContext } from '@systole/kernel';
import { probeIntervalMs, reachTimeoutMs, refusedRetryMs } from './link-timing.ts';
import type { LinksEffect, LinksParts } from './links-contract.ts';
import { busyTimeoutMs, checkFromRemote, remoteProtocol } from './protocol.ts';

interface Probe {
  readonly node: string;
  readonly since: Instant;
  /** Whether the machine has accepted the TCP connection. */
  isAccepted: boolean;
}

export interface ReachabilityParts extends LinksParts {
  /** Whether this member holds, or is establishing, the connection to the node. */
  readonly isHeld: (node: string) => boolean;
  /** Allocates a link number. Probes and held connections share one sequence. */
  readonly nextLink: () => number;
}

export class Reachability {
  readonly #parts: ReachabilityParts;
  readonly #context: StepContext<LinksEffect>;
  /** Probes in progress, by link number. */
  readonly #probes = new Map<number, Probe>();
  /** When each suspect node is probed next. */
  readonly #probeAt = new Map<string, Instant>();
  /** Since when the probes of a suspect node have failed although its machine is up. */
  readonly #failingSince = new Map<string, Instant>();
  /** Cache for one CIB: its remote nodes, and those of them that are suspect. */
  #cache:
    | {
        readonly cib: Cib;
        readonly remotes: ReadonlyMap<string, RemoteAddress>;
        readonly nodes: ReadonlyMap<string, RemoteAddress>;
      }
    | undefined;

  constructor(parts: ReachabilityParts, context: StepContext<LinksEffect>) {
    this.#parts = parts;
    this.#context = context;
  }

  /** Whether no probe is in progress or scheduled. */
  get isIdle(): boolean {
    return this.#probes.size === 0 && this.#probeAt.size === 0;
  }

  /** Reports that the connection to the node has failed from here, and schedules the next probe. */
  connectionFailed(node: string, reason: string): void {
    this.#probeAt.set(node, later(this.#context.now, probeIntervalMs));
    this.#report(node, false, reason);
  }

  /** Reports that the node has responded. Probes that are still waiting are cancelled, so that they cannot contradict it. */
  reached(node: string): void {
    for (const [link, probe] of this.#probes) if (probe.node === node) this.#close(link);
    this.#failingSince.delete(node);
    this.#report(node, true, '');
  }

  accepted(link: number): void {
    const probe = this.#probes.get(link);
    if (probe !== undefined) probe.isAccepted = true;
  }

  /** @returns Whether the link belongs to a probe. The same applies to `received` and `closed`. */
  opened(link: number): boolean {
    const probe = this.#probes.get(link);
    if (probe === undefined) return false;
    const message = { type: 'look', protocol: remoteProtocol, node: probe.node } as const;
    this.#context.emit({ type: 'sendRemote', link, message });
    return true;
  }

  received(link: number, raw: unknown): boolean {
    const probe = this.#probes.get(link);
    if (probe === undefined) return false;
    this.#close(link);
    const checked = checkFromRemote(raw);
    if (checked.ok && checked.value.type === 'held') this.reached(probe.node);
    else this.#report(probe.node, false, checked.ok ? `unexpected reply: ${checked.value.type}` : checked.error);
    return true;
  }

  closed(link: number, reason: string, isRefused: boolean): boolean {
    const probe = this.#probes.get(link);
    if (probe === undefined) return false;
    this.#probes.delete(link);
    const { now } = this.#context;
    const since = this.#failingSince.get(probe.node) ?? probe.since;
    if ((isRefused || probe.isAccepted) && elapsed(since, now) < busyTimeoutMs) {
      this.#failingSince.set(probe.node, since);
      this.#probeAt.set(probe.node, later(now, refusedRetryMs));
    } else this.#report(probe.node, false, reason);
    return true;
  }

  /** Times out probes that got no reply, and starts those that are due. */
  poll(now: Instant): void {
    for (const [link, probe] of this.#probes) {
      if (elapsed(probe.since, now) < reachTimeoutMs(probe.isAccepted)) continue;
      this.#close(link);
      this.#report(probe.node, false, 'it does not answer');
    }
    this.#startDueProbes(now);
  }

  #close(link: number): void {
    this.#probes.delete(link);
    this.#context.emit({ type: 'closeRemote', link });
  }

  #report(node: string, isReached: boolean, reason: string): void {
    this.#context.emit({ type: 'toCrm', input: { type: 'remoteReached', node, isReached, reason } });
  }

  #startDueProbes(now: Instant): void {
    const suspects = this.#suspects();
    for (const node of this.#probeAt.keys()) {
      if (suspects.has(node)) continue;
      this.#probeAt.delete(node);
      this.#failingSince.delete(node);
    }
    if (!this.#parts.mayHold()) return;
    for (const [node, address] of suspects) {
      const at = this.#probeAt.get(node) ?? now;
      if (this.#parts.isHeld(node) || at > now) {
        this.#probeAt.set(node, at);
        continue;
      }
      this.#probeAt.set(node, later(now, probeIntervalMs));
      const link = this.#parts.nextLink();
      this.#probes.set(link, { node, since: now, isAccepted: false });
      this.#context.emit({ type: 'dialRemote', link, node, ...address });
    }
  }

  #suspects(): ReadonlyMap<string, RemoteAddress> {
    const cib = this.#parts.cib();
    const before = this.#cache;
    if (before?.cib === cib) return before.nodes;
    // The status changes often, so avoid scanning it when no remote nodes are configured.
    const remotes =
      before?.cib.configuration === cib.configuration ? before.remotes : configuredRemotes(cib.configuration);
    const nodes = remotes.size === 0 ? remotes : this.#suspectsAmong(remotes, cib);
    this.#cache = { cib, remotes, nodes };
    return nodes;
  }

  #suspectsAmong(remotes: ReadonlyMap<string, RemoteAddress>, cib: Cib): ReadonlyMap<string, RemoteAddress> {
    const failed = new Set(
      cib.status.nodes.flatMap((state) =>
        [...transientAttributes(state).keys()].flatMap((name) => /^fail-count-(.*)#start_0$/.exec(name)?.[1] ?? []),
      ),
    );
    return new Map([...remotes].filter(([node]) => failed.has(node) && this.#isSuspect(cib, node)));
  }

  /**
   * A node without a holder is probed by all members. Otherwise only members that have failed probe it, so that they
   * can take over later.
   */
  #isSuspect(cib: Cib, node: string): boolean {
    if (holderOf(cib, node) === undefined) return true;
    const own = cib.status.nodes.find(({ id, name = id }) => name === this.#parts.self);
    return transientAttributes(own).has(failCountName(node, 'start', 0));
  }
}
