/**
 * Keeps the sockets of a node's links open while their addresses come and go. A link whose address or interface is not
 * there, at the start or later, is down until it is; then its sockets are opened anew and the group joined again (the
 * kernel forgets a membership with its interface).
 *
 * It looks when a send fails, and when its thread asks it to (`lookIfNeeded`): it has no timer that would wake that.
 */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { isIPv6 } from 'node:net';
import { type Datagram, Link, type LinkSockets, type Outgoing, type UdpEvents } from './udp.ts';

export interface LinkMonitorEvents extends UdpEvents {
  readonly changed: (link: number, up: boolean, mtu: number) => void;
  readonly problem: (text: string) => void;
}

interface MonitoredLink {
  readonly wanted: LinkSockets;
  link: Link | undefined;
  /** The address that the sockets are bound to. */
  address: string | undefined;
  /** What was said last, so that it is said once. */
  problem: string | undefined;
  isUp: boolean | undefined;
}

export class LinkMonitor {
  readonly #events: LinkMonitorEvents;
  readonly #kept = new Map<number, MonitoredLink>();
  #turn: Promise<void> = Promise.resolve();
  readonly #hasNetworkChanged: () => boolean;
  #isLooking = false;

  /** `hasNetworkChanged`: since it was last asked; without the kernel's word that may always be so. */
  constructor(events: LinkMonitorEvents, hasNetworkChanged = (): boolean => true) {
    this.#hasNetworkChanged = hasNetworkChanged;
    this.#events = {
      ...events,
      failed: (link, code) => {
        events.failed(link, code);
        this.look();
      },
    };
  }

  /** Opens, changes and closes sockets so that there are these; fulfilled when that was tried. */
  configure(wanted: readonly LinkSockets[]): Promise<void> {
    return this.#inTurn(async () => {
      for (const [id, kept] of this.#kept) {
        const same = wanted.find(({ link }) => link === id);
        if (same !== undefined && JSON.stringify(same) === JSON.stringify(kept.wanted)) continue;
        kept.link?.close();
        this.#kept.delete(id);
      }
      for (const one of wanted) {
        if (this.#kept.has(one.link)) continue;
        const kept = { wanted: one, link: undefined, address: undefined, problem: undefined, isUp: undefined };
        this.#kept.set(one.link, kept);
        await this.#tend(kept);
      }
    });
  }

  /** What keeps a link from being open, by its id. */
  get problems(): ReadonlyMap<number, string> {
    return new Map([...this.#kept].flatMap(([id, { problem }]) => (problem === undefined ? [] : [[id, problem]])));
  }

  /** Its address or interface is not there yet. */
  isWaiting(link: number): boolean {
    const wanted = this.#kept.get(link)?.wanted;
    return wanted !== undefined && !isLocalAddress(wanted);
  }

  /** Looks whether addresses have gone or come back. */
  look(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    void this.#inTurn(async () => {
      this.#isLooking = false;
      for (const kept of this.#kept.values()) await this.#tend(kept);
    });
  }

  /** A look lists all interfaces of the machine. While all links are open, and nothing has changed, it would find nothing. */
  lookIfNeeded(): void {
    if (this.#hasNetworkChanged() || this.#kept.values().some(({ link }) => link === undefined)) this.look();
  }

  /** What could wait, and has come since the last time. */
  readAside(): readonly Datagram[] {
    const datagrams: Datagram[] = [];
    for (const { link } of this.#kept.values()) for (const one of link?.readAside() ?? []) datagrams.push(one);
    return datagrams;
  }

  /** Answers with whether that is done: else the event loop has to finish it. */
  send(link: number, datagrams: readonly Outgoing[]): boolean {
    return this.#kept.get(link)?.link?.send(datagrams) ?? true;
  }

  rejoin(link: number): void {
    this.#kept.get(link)?.link?.rejoin();
  }

  async close(): Promise<void> {
    await this.#turn;
    for (const { link } of this.#kept.values()) link?.close();
    this.#kept.clear();
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    this.#turn = this.#turn.then(act);
    return this.#turn;
  }

  async #tend(kept: MonitoredLink): Promise<void> {
    const { wanted } = kept;
    const found = placeOf(wanted);
    if (kept.link !== undefined && found?.address !== kept.address) {
      kept.link.close();
      kept.link = undefined;
      kept.address = undefined;
    }
    if (found === undefined) return this.#down(kept, `${wanted.interface ?? wanted.address} is not on this machine`);
    if (kept.link === undefined) {
      try {
        kept.link = await Link.open({ ...wanted, address: found.address }, this.#events);
        kept.address = found.address;
      } catch (error) {
        return this.#down(kept, `it cannot be opened on ${found.address}: ${(error as Error).message}`);
      }
    }
    kept.problem = undefined;
    if (kept.isUp !== true) this.#events.changed(wanted.link, true, mtuOf(found.device));
    kept.isUp = true;
  }

  #down(kept: MonitoredLink, problem: string): void {
    const { link } = kept.wanted;
    if (kept.problem !== problem) this.#events.problem(`link ${link} is down: ${problem}`);
    kept.problem = problem;
    if (kept.isUp !== false) this.#events.changed(link, false, 0);
    kept.isUp = false;
  }
}

/** Whether the link's address or interface is on this machine. */
export const isLocalAddress = (wanted: LinkSockets): boolean => placeOf(wanted) !== undefined;

/** The address on this machine that the link uses, or undefined while it is not there. */
export const localAddress = (wanted: LinkSockets): string | undefined => placeOf(wanted)?.address;

/** The address on this machine that the link is to use, with its interface; undefined if it is not there. */
function placeOf(wanted: LinkSockets): { readonly address: string; readonly device: string } | undefined {
  // All of 127/8 is here, though only one address is listed.
  if (wanted.interface === undefined && wanted.address.startsWith('127.'))
    return { address: wanted.address, device: 'lo' };
  const isVersion6 = isIPv6(wanted.group ?? wanted.address);
  for (const [name, list] of Object.entries(networkInterfaces())) {
    if (wanted.interface !== undefined && name !== wanted.interface) continue;
    const here = (list ?? []).find(({ address, family }) =>
      wanted.interface === undefined ? address === wanted.address : (family === 'IPv6') === isVersion6,
    );
    if (here !== undefined) return { address: here.address, device: name };
  }
  return undefined;
}

const longestPacket = 65_535;

/** What is not known is no limit: the link's own setting counts. */
function mtuOf(device: string): number {
  try {
    return Number(readFileSync(`/sys/class/net/${device}/mtu`, 'utf8')) || longestPacket;
  } catch {
    return longestPacket; // not Linux, or just gone
  }
}
