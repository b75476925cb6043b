/**
 * Manages this site's tickets: exchanges messages with the other sites and the arbiters, and writes the results to the
 * CIB. Messages go to all nodes of a site, but only its DC acts, and only while it has quorum.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ticketsMax } from '@systole/admission/tickets';
import type { SiteReport } from '@systole/api';
import { type Cib, diff, policyInput } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { Random } from '@systole/kernel';
import { Alarm, type HostClock } from '@systole/linux/system/clock';
import type { ClusterKey } from '@systole/messaging';
import { type ClusterNode, type NodeRequest, siteTickets, ticketTimes, withTicketChange } from '@systole/node';
import { type ClusterState, readClusterState } from '@systole/pe';
import { type SiteEffect, type SiteInput, type SiteTicket, SiteTickets, type TicketMessage } from '@systole/quorum';
import type { SiteSettings } from '../../configuration/configuration.ts';
import { familyOf, knownAddress } from '../names/known-addresses.ts';
import type { RecordEvent } from '../storage/event-log.ts';
import { TicketChannel } from './ticket-channel.ts';

interface SiteServiceOptions {
  readonly settings: SiteSettings;
  readonly keys: readonly ClusterKey[];
  readonly node: ClusterNode;
  readonly clock: HostClock;
  readonly random: Random;
  readonly timeZone: string;
  readonly request: (request: NodeRequest) => Promise<Answer>;
  /** Checks quorum directly with the messaging thread. */
  readonly isQuorumHeldNow: () => boolean;
  readonly record: RecordEvent;
}

/** The range of request numbers per view. A later DC has a later view, so its numbers are always higher. */
const numbersPerView = 1_000_000;
const attemptsMax = 5;
const pinTimeoutMs = 5000;
const pinPollMs = 50;

export class SiteService {
  readonly #parts: SiteServiceOptions;
  readonly #channel: TicketChannel;
  readonly #sockets: readonly Socket[];
  readonly #alarm = new Alarm(() => this.#give({ type: 'tick' }));
  readonly #heardAt = new Map<string, number>();
  #tickets: { readonly view: number; readonly machine: SiteTickets } | undefined;
  #read: { readonly cib: Cib; readonly isSettled: boolean; readonly tickets: readonly SiteTicket[] } | undefined;
  /** The state at the last check. Nothing is done while it is unchanged. */
  #seen: readonly unknown[] = [];

  private constructor(parts: SiteServiceOptions) {
    this.#parts = parts;
    this.#channel = new TicketChannel(parts.keys, parts.random, parts.clock.wall());
    const hosts = Object.values(parts.settings.voters).flat();
    const families = new Set(hosts.map(({ host }) => (isIPv6(host) ? 'udp6' : 'udp4')));
    this.#sockets = [...families].map((type) => {
      const socket = createSocket({ type, ...(type === 'udp6' ? { ipv6Only: true } : {}) });
      socket.on('message', (datagram, from) => this.#received(datagram, from));
      return socket;
    });
  }

  /** @throws Error if the port is in use. */
  static async open(parts: SiteServiceOptions): Promise<SiteService> {
    const service = new SiteService(parts);
    for (const socket of service.#sockets) {
      await once(socket.bind(parts.settings.port), 'listening');
      socket.on('error', () => undefined); // requests to an unreachable site are repeated
    }
    return service;
  }

  close(): void {
    this.#alarm.clear();
    for (const socket of this.#sockets) socket.close();
  }

  /** Call after every turn of the daemon. */
  check(): void {
    const { node } = this.#parts;
    const { configuration, status } = node.cib;
    const { state, quorum, isSettled, viewNumber } = node.controller.state;
    const seen = [configuration, status.tickets, state.startsWith('dc.'), quorum, isSettled, viewNumber];
    if (seen.every((one, index) => one === this.#seen[index])) return;
    this.#seen = seen;
    this.#give();
  }

  report(): SiteReport {
    const { settings, clock } = this.#parts;
    const now = clock.now();
    return {
      name: settings.name,
      isActing: this.#isActing,
      voters: Object.keys(settings.voters).map((name) => {
        const at = this.#heardAt.get(name);
        return { name, ...(at === undefined ? {} : { heardMsAgo: now - at }) };
      }),
      tickets: this.#isActing ? (this.#tickets?.machine.held(now) ?? []) : [],
    };
  }

  /** Resolves when every ticket of this site that needs a pin has one, or after a few seconds with a warning. */
  async whenPinned(): Promise<void> {
    const { clock, record } = this.#parts;
    const deadline = clock.now() + pinTimeoutMs;
    const unpinned = (): readonly SiteTicket[] =>
      this.#ticketsNow().filter(
        ({ isGranted, term, needsPin, isPinned }) =>
          isGranted && term !== undefined && needsPin === true && isPinned !== true,
      );
    while (unpinned().length > 0 && clock.now() < deadline) await sleep(pinPollMs);
    for (const { id: ticket } of unpinned()) {
      const text = `ticket ${ticket} is not pinned: another site may start its resources while they still run here`;
      record('warn', 'ticket.unpinned', text, { ticket });
    }
  }

  #ticketsNow(): readonly SiteTicket[] {
    const { node, clock, timeZone } = this.#parts;
    const { cib } = node;
    const { isSettled } = node.controller.state;
    if (this.#read?.cib !== cib || this.#read.isSettled !== isSettled) {
      let state: ClusterState | undefined;
      const clusterState = (): ClusterState =>
        (state ??= readClusterState(policyInput(cib, true), { now: clock.wall(), timeZone }));
      this.#read = { cib, isSettled, tickets: siteTickets(cib, !isSettled, clusterState) };
    }
    return this.#read.tickets;
  }

  get #isActing(): boolean {
    const { node, isQuorumHeldNow } = this.#parts;
    const { state, quorum } = node.controller.state;
    return state.startsWith('dc.') && quorum === 'held' && isQuorumHeldNow();
  }

  #give(input?: SiteInput): void {
    const { node, clock, settings } = this.#parts;
    const { viewNumber = 0 } = node.controller.state;
    const isActing = this.#isActing;
    if (!isActing) this.#tickets = undefined;
    else if (this.#tickets?.view !== viewNumber) {
      const voters = [settings.name, ...Object.keys(settings.voters)];
      const machine = new SiteTickets({ self: settings.name, voters }, viewNumber * numbersPerView);
      this.#tickets = { view: viewNumber, machine };
    }
    const machine = this.#tickets?.machine;
    if (machine === undefined) return;
    const { cib } = node;
    const now = clock.now();
    const wall = clock.wall();
    const tickets = this.#ticketsNow();
    const view = { isActing, tickets, ...ticketTimes(cib), wall };
    const effects = [...machine.step({ type: 'observe', view }, now)];
    if (input !== undefined) effects.push(...machine.step(input, now));
    for (const effect of effects) this.#execute(effect, machine);
    const wakeAt = machine.wakeAt(now);
    if (wakeAt !== undefined) this.#alarm.set(wakeAt - now);
  }

  #received(datagram: Uint8Array, from: { readonly address: string; readonly port: number }): void {
    const message = this.#channel.open(datagram, from);
    if (typeof message === 'string') return;
    this.#heardAt.set(message.type === 'answer' ? message.voter : message.site, this.#parts.clock.now());
    this.#give({ type: 'message', message });
  }

  #execute(effect: SiteEffect, machine: SiteTickets): void {
    if (effect.type === 'send') this.#send(effect.to, effect.message);
    else void this.#change(effect, machine);
  }

  #send(to: string, message: TicketMessage): void {
    for (const { host, port } of this.#parts.settings.voters[to] ?? []) {
      const socket = this.#sockets.find((one) => (one.address().family === 'IPv6') === isIPv6(host));
      const address = knownAddress(host, familyOf(host));
      if (address !== undefined) socket?.send(this.#channel.seal(message), port, address, () => undefined); // repeated a second later
    }
  }

  async #change(
    { ticket, change, number }: Extract<SiteEffect, { type: 'change' }>,
    machine: SiteTickets,
  ): Promise<void> {
    const { node, request, clock, record } = this.#parts;
    let isDone = false;
    for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
      const { cib } = node;
      const tickets = withTicketChange(cib.status.tickets, ticket, change, Math.floor(clock.wall() / 1000));
      if (tickets.length > Math.max(ticketsMax, cib.status.tickets.length)) break;
      const edits = diff(cib, { ...cib, status: { ...cib.status, tickets } });
      const command = `ticket ${ticket}`;
      const answer = await request({ type: 'change', change: edits, user: 'sites', command });
      isDone = answer.ok;
      if (answer.ok || answer.code !== 'conflict') break;
    }
    if (isDone && change.isGranted === true)
      record('info', 'ticket.granted', `this site has the ticket ${ticket}`, { ticket });
    if (isDone && change.isGranted === false) {
      const why = typeof change.note === 'string' ? `: ${change.note}` : '';
      record('warn', 'ticket.lost', `this site no longer has the ticket ${ticket}${why}`, { ticket });
    }
    if (isDone && change.isPinned === true)
      record(
        'info',
        'ticket.pinned',
        `ticket ${ticket} is pinned: no other site will take it, even if its lease expires`,
        {
          ticket,
        },
      );
    if (isDone && change.isPinned === false)
      record('info', 'ticket.released', `ticket ${ticket} is no longer pinned to this site`, { ticket });
    if (this.#tickets?.machine === machine) this.#give({ type: 'changed', number, isDone });
  }
}
