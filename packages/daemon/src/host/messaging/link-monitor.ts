/**
 * Keeps the sockets of a node's links open while their addresses come and go. A link whose address or interface is
 * missing, at startup or later, is down until it appears. Its sockets are then reopened and the multicast group is
 * joined again, because the kernel drops memberships together with the interface.
 *
 * Links are checked when a send fails and when the thread calls `checkIfNeeded`. The monitor has no timer of its own, to
 * avoid waking the thread.
 */
import { networkInterfaces } from 'node:os';
import { isIPv6 } from 'node:net';
import { textOrEmpty } from '@systole/linux/system/optional-file';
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
  /** The last problem reported, so that each is reported only once. */
  problem: string | undefined;
  isUp: boolean | undefined;
}

export class LinkMonitor {
  readonly #events: LinkMonitorEvents;
  readonly #monitored = new Map<number, MonitoredLink>();
  #turn: Promise<void> = Promise.resolve();
  readonly #hasNetworkChanged: () => boolean;
  #isChecking = false;

  /** `hasNetworkChanged` reports changes since its last call. Without netlink it always returns true. */
  constructor(events: LinkMonitorEvents, hasNetworkChanged = (): boolean => true) {
    this.#hasNetworkChanged = hasNetworkChanged;
    this.#events = {
      ...events,
      failed: (link, code, host) => {
        events.failed(link, code, host);
        this.check();
      },
    };
  }

  /** Opens, changes and closes sockets to match `wanted`. Resolves once that has been attempted. */
  configure(wanted: readonly LinkSockets[]): Promise<void> {
    return this.#inTurn(async () => {
      for (const [id, monitored] of this.#monitored) {
        const same = wanted.find(({ link }) => link === id);
        if (same !== undefined && JSON.stringify(same) === JSON.stringify(monitored.wanted)) continue;
        monitored.link?.close();
        this.#monitored.delete(id);
      }
      for (const one of wanted) {
        if (this.#monitored.has(one.link)) continue;
        const monitored = { wanted: one, link: undefined, address: undefined, problem: undefined, isUp: undefined };
        this.#monitored.set(one.link, monitored);
        await this.#reconcile(monitored);
      }
    });
  }

  /** Why each unopened link is down, by link id. */
  get problems(): ReadonlyMap<number, string> {
    return new Map([...this.#monitored].flatMap(([id, { problem }]) => (problem === undefined ? [] : [[id, problem]])));
  }

  /** Whether the link's address or interface is missing. */
  isWaiting(link: number): boolean {
    const wanted = this.#monitored.get(link)?.wanted;
    return wanted !== undefined && !isLocalAddress(wanted);
  }

  /** Checks whether addresses have disappeared or returned. */
  check(): void {
    if (this.#isChecking) return;
    this.#isChecking = true;
    void this.#inTurn(async () => {
      this.#isChecking = false;
      for (const monitored of this.#monitored.values()) await this.#reconcile(monitored);
    });
  }

  /**
   * Starts a check only if the network has changed or a link is down, because a check lists all interfaces of the
   * machine. Between periodic calls, only a change that may have brought a link back counts: any delay in reopening it
   * prolongs the outage.
   */
  checkIfNeeded(isPeriodic: boolean): void {
    const isDown = this.#monitored.values().some(({ link }) => link === undefined);
    if (isPeriodic ? this.#hasNetworkChanged() || isDown : isDown && this.#hasNetworkChanged()) this.check();
  }

  /** Returns the non-urgent datagrams that have arrived since the last call. */
  readAside(): readonly Datagram[] {
    const datagrams: Datagram[] = [];
    for (const { link } of this.#monitored.values()) for (const one of link?.readAside() ?? []) datagrams.push(one);
    return datagrams;
  }

  send(link: number, datagrams: readonly Outgoing[]): void {
    this.#monitored.get(link)?.link?.send(datagrams);
  }

  rejoin(link: number): void {
    this.#monitored.get(link)?.link?.rejoin();
  }

  async close(): Promise<void> {
    await this.#turn;
    for (const { link } of this.#monitored.values()) link?.close();
    this.#monitored.clear();
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    this.#turn = this.#turn.then(act);
    return this.#turn;
  }

  async #reconcile(monitored: MonitoredLink): Promise<void> {
    const { wanted } = monitored;
    const found = placeOf(wanted);
    if (monitored.link !== undefined && found?.address !== monitored.address) {
      monitored.link.close();
      monitored.link = undefined;
      monitored.address = undefined;
    }
    if (found === undefined)
      return this.#down(monitored, `${wanted.interface ?? wanted.address} is not on this machine`);
    if (monitored.link === undefined) {
      try {
        monitored.link = await Link.open({ ...wanted, address: found.address }, this.#events);
        monitored.address = found.address;
      } catch (error) {
        return this.#down(monitored, `it cannot be opened on ${found.address}: ${(error as Error).message}`);
      }
    }
    monitored.problem = undefined;
    if (monitored.isUp !== true) this.#events.changed(wanted.link, true, mtuOf(found.device));
    monitored.isUp = true;
  }

  #down(monitored: MonitoredLink, problem: string): void {
    const { link } = monitored.wanted;
    if (monitored.problem !== problem) this.#events.problem(`link ${link} is down: ${problem}`);
    monitored.problem = problem;
    if (monitored.isUp !== false) this.#events.changed(link, false, 0);
    monitored.isUp = false;
  }
}

/** Whether the link's address or interface is on this machine. */
export const isLocalAddress = (wanted: LinkSockets): boolean => placeOf(wanted) !== undefined;

/** The local address that the link uses, or undefined while it is missing. */
export const localAddress = (wanted: LinkSockets): string | undefined => placeOf(wanted)?.address;

/** The local address and interface for the link, or undefined if they are missing. */
function placeOf(wanted: LinkSockets): { readonly address: string; readonly device: string } | undefined {
  // All of 127/8 is local, although only one address is listed.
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

/** Reads an interface's MTU. If it is unknown, only the link's own setting applies. */
const mtuOf = (device: string): number => Number(textOrEmpty(`/sys/class/net/${device}/mtu`)) || longestPacket;
