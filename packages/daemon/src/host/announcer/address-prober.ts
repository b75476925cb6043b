/** Sends the probes and announcements that the node asks for, and passes it the claims of other hosts. It decides nothing. */
import { errorText } from '@systole/linux/system/error-text';
import type { PacketSockets } from '@systole/linux/native/packet-socket';
import type { AddressEffect, AddressInput } from '@systole/node';
import type { PlacedAddress } from './announcement-file.ts';
import { ClaimListener } from './claim-listener.ts';
import { gatewaysFor, readRouting } from './gateways.ts';
import { Links } from './links.ts';

/** How often the sockets are read while the node waits for a claim. Well below its interval between probes. */
const urgentReadMs = 40;

export interface ProbedAddress {
  readonly resource: string;
  /** The first one is probed, and all are announced. Empty if the interface is unknown. */
  readonly placed: readonly PlacedAddress[];
  readonly checksDuplicates: boolean;
  readonly isAnnounced: boolean;
  readonly hasLink: boolean;
}

interface ProberParts {
  readonly sockets: PacketSockets;
  /** Repeats the announcements of a start. Returns false if the agent has left no request for them. */
  readonly announceAgain: (resource: string) => boolean;
  readonly silence: (resource: string) => void;
  readonly give: (input: AddressInput) => void;
  readonly problem: (resource: string, text: string) => void;
}

export class AddressProber {
  readonly #parts: ProberParts;
  readonly #claims: ClaimListener;
  #addresses: ReadonlyMap<string, ProbedAddress> = new Map();
  #tracked = '[]';
  #watched: readonly string[] = [];
  readonly #subscriptions = new Map<string, () => void>();
  /** The resources whose problem has been logged. */
  readonly #failing = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: ProberParts) {
    this.#parts = parts;
    this.#claims = new ClaimListener(parts.sockets);
  }

  track(addresses: readonly ProbedAddress[]): void {
    const links = new Links(this.#parts.sockets);
    const guarded = addresses.map(({ resource, placed: [first], checksDuplicates, hasLink }) => ({
      resource,
      canProbe: checksDuplicates && first !== undefined && (!hasLink || links.hasNeighbours(first.interface)),
      hasLink,
    }));
    const tracked = JSON.stringify([...addresses, ...guarded]);
    if (tracked === this.#tracked) return;
    this.#tracked = tracked;
    const before = this.#addresses;
    this.#addresses = new Map(addresses.map((one) => [one.resource, one]));
    const isSame = (id: string): boolean => JSON.stringify(before.get(id)) === JSON.stringify(this.#addresses.get(id));
    this.#subscribe(isSame);
    this.#parts.give({ type: 'addresses', addresses: guarded });
  }

  do(effect: AddressEffect): void {
    if (effect.type === 'watchAddresses') {
      this.#watched = effect.resources;
      this.#subscribe((resource) => effect.resources.includes(resource));
      clearInterval(this.#timer);
      this.#timer = effect.isUrgent ? setInterval(() => this.#claims.read(), urgentReadMs).unref() : undefined;
      return;
    }
    const { resource, action } = effect;
    const { sockets, silence, announceAgain } = this.#parts;
    const { placed = [], isAnnounced = false } = this.#addresses.get(resource) ?? {};
    if (action === 'silence') return silence(resource);
    if (action === 'announceAgain' && announceAgain(resource)) return;
    const links = new Links(sockets);
    this.#guarded(resource, () => {
      if (action === 'probe') {
        this.#listen(resource, links);
        if (placed[0] !== undefined) links.send('probe', placed[0]);
      } else if (isAnnounced) for (const one of placed) if (links.has(one.address)) links.send('announcement', one);
    });
  }

  /** Ends the subscriptions that are not to be kept, and adds the missing ones. */
  #subscribe(isKept: (resource: string) => boolean): void {
    for (const [resource, end] of this.#subscriptions) {
      if (isKept(resource)) continue;
      end();
      this.#subscriptions.delete(resource);
    }
    const links = new Links(this.#parts.sockets);
    for (const resource of this.#watched) this.#guarded(resource, () => this.#listen(resource, links));
  }

  #listen(resource: string, links: Links): void {
    const { placed: [first] = [], hasLink = false } = this.#addresses.get(resource) ?? {};
    if (first === undefined || !hasLink || this.#subscriptions.has(resource)) return;
    const end = this.#claims.subscribe(links, first, ({ hardware, kind, isByProxy }) => {
      // A proxy also answers for an address that nobody has.
      if (isByProxy || (kind === 'answer' && gatewaysFor(first, readRouting()).has(hardware))) return;
      this.#parts.give({ type: 'addressClaimed', resource, hardware, kind });
    });
    this.#subscriptions.set(resource, end);
  }

  /** A probe that cannot be sent gets no answer, so the node takes the address rather than leave it unserved. */
  #guarded(resource: string, work: () => void): void {
    try {
      work();
      this.#failing.delete(resource);
    } catch (error) {
      if (!this.#failing.has(resource))
        this.#parts.problem(resource, `could not probe or announce the address of ${resource}: ${errorText(error)}`);
      this.#failing.add(resource);
    }
  }
}
