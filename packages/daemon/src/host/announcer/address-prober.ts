/** Sends the probes and announcements that the node asks for, and passes it the claims of other hosts. It decides nothing. */
import { isIPv4 } from 'node:net';
import type { ProbeTest } from '@systole/api';
import type { PacketSockets } from '@systole/linux/native/packet-socket';
import type { SendPing } from '@systole/linux/native/ping-socket';
import { errorText } from '@systole/linux/system/error-text';
import type { AddressEffect, AddressInput } from '@systole/node';
import { checkRemotely } from '@systole/ra/remote-check';
import { hex } from './address-packets.ts';
import type { PlacedAddress } from './announcement-file.ts';
import { ClaimListener } from './claim-listener.ts';
import { pingGateway } from './gateway-pinger.ts';
import { gatewaysFor, readRouting } from './gateways.ts';
import { bytesOf, Links } from './links.ts';
import { testProbes } from './probe-test.ts';

/** How often the sockets are read while the node waits for a claim. Well below its interval between probes. */
const urgentReadMs = 40;
/** Below the time after which the node considers the other host hung. */
const serviceTimeoutMs = 2000;
/** A gateway counts as silent after this many pings in a row, of which the last may still be answered. */
const silentPings = 3;

export interface ProbedAddress {
  readonly resource: string;
  /** The first one is probed, and all are announced. Empty if the interface is unknown. */
  readonly placed: readonly PlacedAddress[];
  readonly checksDuplicates: boolean;
  readonly isAnnounced: boolean;
  readonly hasLink: boolean;
  /** As `ADDRESS%INTERFACE`. */
  readonly gateway: string | undefined;
}

interface ProberParts {
  readonly sockets: PacketSockets;
  readonly sendPing: SendPing;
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
  #floating: ReadonlySet<string> = new Set();
  #tracked = '[]';
  #watched: readonly string[] = [];
  readonly #subscriptions = new Map<string, () => void>();
  /** The tasks whose problem has been logged. */
  readonly #failing = new Set<string>();
  /** The resources whose service is being checked. */
  readonly #checking = new Set<string>();
  /** By gateway, the pings since its last answer. */
  readonly #unanswered = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: ProberParts) {
    this.#parts = parts;
    this.#claims = new ClaimListener(parts.sockets);
  }

  track(addresses: readonly ProbedAddress[]): void {
    const links = new Links(this.#parts.sockets);
    const guarded = addresses.map(({ resource, placed: [first], checksDuplicates, hasLink, gateway }) => ({
      resource,
      ...(gateway !== undefined && { gateway }),
      canProbe: checksDuplicates && first !== undefined && (!hasLink || links.hasNeighbours(first.interface)),
      hasLink,
    }));
    const tracked = JSON.stringify([...addresses, ...guarded]);
    if (tracked === this.#tracked) return;
    this.#tracked = tracked;
    const before = this.#addresses;
    this.#addresses = new Map(addresses.map((one) => [one.resource, one]));
    this.#floating = new Set(addresses.flatMap(({ placed }) => placed.map(({ address }) => address)));
    const isSame = (id: string): boolean => JSON.stringify(before.get(id)) === JSON.stringify(this.#addresses.get(id));
    this.#subscribe(isSame);
    this.#parts.give({ type: 'addresses', addresses: guarded });
  }

  /** In hexadecimal. */
  addressesOf(resource: string): readonly string[] {
    return this.#addresses.get(resource)?.placed.map(({ address }) => hex(bytesOf(address))) ?? [];
  }

  do(effect: AddressEffect): void {
    if (effect.type === 'watchAddresses') {
      this.#watched = effect.resources;
      this.#subscribe((resource) => effect.resources.includes(resource));
      clearInterval(this.#timer);
      this.#timer = effect.isUrgent ? setInterval(() => this.#claims.read(), urgentReadMs).unref() : undefined;
      return;
    }
    const { sockets, sendPing, silence, announceAgain, give } = this.#parts;
    const links = new Links(sockets, this.#floating);
    if (effect.type === 'pingGateway') {
      const { gateway, withArp } = effect;
      this.#unanswered.set(gateway, (this.#unanswered.get(gateway) ?? 0) + 1);
      const answered = (layer: 'ip' | 'link'): void => {
        if (layer === 'ip') this.#unanswered.delete(gateway);
        give({ type: 'gatewayAnswered', gateway, layer });
      };
      const resource = this.#addresses.values().find((one) => one.gateway === gateway)?.resource ?? '';
      const ping = (): void => pingGateway({ sendPing, claims: this.#claims, links, answered }, gateway, withArp);
      return this.#guarded(resource, ping, `ping the gateway ${gateway}`);
    }
    if (effect.type === 'checkService') return this.#guarded(effect.resource, () => this.#checkService(effect, links));
    const { resource, action } = effect;
    const { placed = [], isAnnounced = false } = this.#addresses.get(resource) ?? {};
    if (action.kind === 'silence') return silence(resource);
    if (action.kind === 'announceAgain' && announceAgain(resource)) return;
    this.#guarded(resource, () => {
      const [first] = placed;
      if (action.kind !== 'probe') {
        for (const one of isAnnounced ? placed : []) if (links.has(one.address)) links.announce(one);
      } else if (first !== undefined) {
        this.#listen(resource, links);
        // A switch may drop the first form, and the holder's `rp_filter` or `arp_ignore` the second.
        links.probe(first, action.priority);
        if (isIPv4(first.address)) links.resolve(first, action.priority);
      }
    });
  }

  /** Tests one of these resources for each interface and address family. @throws Error if a packet cannot be sent. */
  test(resources: (id: string) => boolean): Promise<readonly ProbeTest[]> {
    const links = new Links(this.#parts.sockets, this.#floating);
    const candidates = [...this.#addresses.values()].flatMap(
      ({ resource, placed: [first], checksDuplicates, hasLink, gateway = '' }) =>
        first && checksDuplicates && hasLink && resources(resource) && links.hasNeighbours(first.interface)
          ? [
              {
                resource,
                ...first,
                ...((this.#unanswered.get(gateway) ?? 0) >= silentPings && {
                  silentGateway: gateway.replace(/%.*/u, ''),
                }),
              },
            ]
          : [],
    );
    const chosen = new Map(candidates.toReversed().map((one) => [`${one.interface} ${isIPv4(one.address)}`, one]));
    return Promise.all(
      chosen.values().map(async (placed) => ({ ...placed, answered: await testProbes(this.#claims, links, placed) })),
    );
  }

  #checkService({ resource, port, check }: AddressEffect & { readonly type: 'checkService' }, links: Links): void {
    const host = this.#addresses.get(resource)?.placed[0]?.address;
    // With a copy of the address on `lo`, the request would reach this node's own service.
    if (host === undefined || this.#checking.has(resource) || links.has(host)) return;
    this.#checking.add(resource);
    void checkRemotely(check, { host, port }, serviceTimeoutMs).then((result) => {
      this.#checking.delete(resource);
      if (result?.outcome === 'passed') this.#parts.give({ type: 'addressServed', resource });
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
    const end = this.#claims.subscribe(links, first, ({ isByProxy, address: _address, ...claim }) => {
      // A proxy also answers for an address that nobody has.
      if (isByProxy || (claim.kind === 'answer' && gatewaysFor(first, readRouting()).has(claim.hardware))) return;
      this.#parts.give({ type: 'addressClaimed', resource, claim });
    });
    this.#subscriptions.set(resource, end);
  }

  /** A probe that cannot be sent gets no answer, so the node takes the address rather than leave it unserved. */
  #guarded(resource: string, work: () => void, task = `probe or announce the address of ${resource}`): void {
    try {
      work();
      this.#failing.delete(task);
    } catch (error) {
      if (!this.#failing.has(task)) this.#parts.problem(resource, `could not ${task}: ${errorText(error)}`);
      this.#failing.add(task);
    }
  }
}
