/** Decides which floating addresses have a link problem on this node. A state machine without I/O of its own. */
import type { LinkProblem } from '@systole/cib';
import type { KernelLinks, Route } from './kernel-links.ts';
import type { TrackedAddress } from './tracked-addresses.ts';

/**
 * How long a link must be up before its problem clears. A flapping link then does not move the address back and forth.
 */
export const linkUpDelayMs = 1000;

export interface LinkVerdict {
  /** The problems to publish, by resource. */
  readonly problems: ReadonlyMap<string, LinkProblem>;
  /** The resources whose problem has just cleared. */
  readonly recovered: readonly string[];
  /** When to check again even if the kernel reports no change. */
  readonly recheckAt: number | undefined;
}

/** It lasts until the link has stayed up, so a flapping link has one long outage. */
interface Outage {
  readonly problem: LinkProblem;
  /** When it is no longer tolerated. */
  readonly countsFrom: number;
  readonly isCounted: boolean;
  readonly upSince?: number;
}

export class LinkConditions {
  readonly #links: KernelLinks;
  #routes = new Map<string, Route>();
  #problems = new Map<string, Outage>();
  /** The resources that had no problem in the last check. */
  #working = new Set<string>();

  constructor(links: KernelLinks) {
    this.#links = links;
  }

  check(addresses: readonly TrackedAddress[], now: number): LinkVerdict {
    const states = new Map<string, LinkProblem | undefined>();
    const problemOf = (name: string): LinkProblem | undefined => {
      if (!states.has(name)) states.set(name, this.#links.problemOf(name));
      return states.get(name);
    };
    const [before, knownRoutes, working] = [this.#problems, this.#routes, this.#working];
    [this.#problems, this.#routes, this.#working] = [new Map(), new Map(), new Set()];
    const problems = new Map<string, LinkProblem>();
    const recovered: string[] = [];
    let recheckAt: number | undefined;
    for (const { resource, interfaces, routed, hasPredecessor, toleratedMs } of addresses) {
      const selected = routed === undefined ? [] : this.#interfaceFor(routed, knownRoutes.get(routed), problemOf);
      const found = [...selected, ...interfaces].flatMap((name) => problemOf(name) ?? []);
      const current = found.find(({ kind }) => kind !== 'missing') ?? found[0];
      const previous = before.get(resource);
      const upSince = previous?.upSince ?? now;
      if (current !== undefined) {
        const isTolerable = current.kind === 'no-carrier' && (previous !== undefined || working.has(resource));
        const countsFrom = isTolerable ? (previous?.countsFrom ?? now + toleratedMs) : now;
        this.#problems.set(resource, { problem: current, countsFrom, isCounted: now >= countsFrom });
        if (now < countsFrom) recheckAt = Math.min(recheckAt ?? Infinity, countsFrom);
      } else if (previous === undefined || now - upSince >= linkUpDelayMs) {
        this.#working.add(resource);
        if (previous !== undefined) recovered.push(resource);
      } else {
        this.#problems.set(resource, { ...previous, upSince });
        recheckAt = Math.min(recheckAt ?? Infinity, upSince + linkUpDelayMs);
      }
      const outage = this.#problems.get(resource);
      if (outage?.isCounted === true && !(outage.problem.kind === 'missing' && hasPredecessor))
        problems.set(resource, outage.problem);
    }
    return { problems, recovered, recheckAt };
  }

  /** The interface that the route to the address selected in the last check. */
  interfaceOf(address: string): string | undefined {
    return this.#routes.get(address)?.interface;
  }

  /**
   * The interface that the agent would choose. An interface loses its routes when it goes down, so the last direct route
   * is remembered until another one replaces it.
   */
  #interfaceFor(address: string, known: Route | undefined, problemOf: KernelLinks['problemOf']): readonly string[] {
    let route = known;
    if (known?.isDirect !== true || problemOf(known.interface) !== undefined) {
      const current = this.#links.routeTo(address);
      if (known?.isDirect !== true || current?.isDirect === true) route = current;
    }
    if (route === undefined) return [];
    this.#routes.set(address, route);
    return [route.interface];
  }
}
