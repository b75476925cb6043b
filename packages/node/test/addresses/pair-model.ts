/** Two nodes in two-node mode, a gateway and a client. The guards and the gateway watches are real; the rest is a model. */
import { AddressGuard, type AddressSituation } from '../../src/addresses/address-guard.ts';
import { GatewayWatch, isIsolated } from '../../src/addresses/gateway-watch.ts';
import type { AddressClaim } from '../../src/addresses/other-hosts.ts';
import type { Authority } from '../../src/addresses/priority.ts';

const TICK_MS = 100;
const HEARTBEAT_TIMEOUT_MS = 1000;
const BURST_MS = new Set([0, 200, 400, 600, 800, 1800, 2800, 3800, 4800, 5800]);

/** A filter at one layer also drops the layers before it. */
const layers = ['nothing', 'heartbeats', 'ip', 'frames'] as const;
type Layer = (typeof layers)[number];
const drops = (filter: Layer, layer: Layer): boolean => layers.indexOf(filter) >= layers.indexOf(layer);

export class Machine {
  readonly position: number;
  filters: Record<'in' | 'out', Layer> = { in: 'nothing', out: 'nothing' };
  /** Its own firewall rejects outgoing packets, so it sees the errors. */
  rejectsOutgoing = false;
  isHung = false;
  offUntil = -Infinity;
  linkDownUntil = -Infinity;
  /** With `failing`, only the check fails. */
  service: 'working' | 'failing' | 'broken' = 'working';
  copy: AddressSituation['copy'] = 'none';
  startedAt = -Infinity;
  guard: AddressGuard | undefined;
  gateway = new GatewayWatch();
  inbox: AddressClaim[] = [];
  heardAt = 0;
  seen = '';

  constructor(position: number) {
    this.position = position;
  }

  filter(direction: 'in' | 'out', layer: Layer): void {
    if (!drops(this.filters[direction], layer)) this.filters[direction] = layer;
  }

  powerOff(until: number): void {
    this.offUntil = Math.max(until, this.offUntil);
    [this.copy, this.guard, this.gateway, this.isHung] = ['none', undefined, new GatewayWatch(), false];
  }
}

export class Pair {
  readonly machines = [new Machine(0), new Machine(1)] as const;
  now = 0;
  gateway: 'answers' | 'ignoresPings' | 'down' | 'none';
  /** What reaches one node of the other's ARP requests. With `answers`, the switch answers them itself. */
  requests: 'everything' | 'answers' | 'nothing' = 'everything';
  /** The client's ARP entry, which only announcements change. */
  client: Machine;
  clientChanges = 0;
  announcers = new Set<Machine>();

  constructor(holder: 0 | 1, gateway: Pair['gateway']) {
    this.gateway = gateway;
    this.client = this.machines[holder];
    this.client.copy = 'active';
  }

  canServe(machine: Machine): boolean {
    return !machine.isHung && machine.service !== 'broken' && this.#passes(machine, machine, 'ip');
  }

  get isServed(): boolean {
    return this.client.copy === 'active' && this.canServe(this.client);
  }

  /** Returns for how long the client was not served. */
  run(ms: number): number {
    const [first, second] = this.machines;
    let outageMs = 0;
    for (const end = this.now + ms; this.now < end; this.now += TICK_MS) {
      if (!second.isHung && this.#passes(second, first, 'heartbeats')) first.heardAt = this.now;
      if (!first.isHung && this.#passes(first, second, 'heartbeats')) second.heardAt = this.now;
      this.#step(first, second);
      this.#step(second, first);
      if (!this.isServed) outageMs += TICK_MS;
    }
    return outageMs;
  }

  #isConnected({ offUntil, linkDownUntil }: Machine): boolean {
    return this.now >= offUntil && this.now >= linkDownUntil;
  }

  #passes(from: Machine, to: Machine, layer: Layer): boolean {
    const isDropped = drops(from.filters.out, layer) || drops(to.filters.in, layer);
    return !isDropped && this.#isConnected(from) && this.#isConnected(to);
  }

  #hears({ heardAt }: Machine): boolean {
    return this.now - heardAt < HEARTBEAT_TIMEOUT_MS;
  }

  #situation(self: Machine, other: Machine): AddressSituation {
    const hasPeer = this.#hears(self) && this.#hears(other);
    const alone: Authority = self.rejectsOutgoing ? 'none' : this.#hears(self) ? 'peerDeaf' : 'shared';
    return {
      authority: hasPeer ? 'exclusive' : alone,
      isIsolated: !hasPeer && isIsolated(self.gateway.status, !self.rejectsOutgoing),
      reachesGateway: self.gateway.status === 'reachable',
      isFailing: self.service !== 'working',
      position: self.position,
      mayYield: true,
      copy: self.copy,
      isOnMember: hasPeer && other.copy !== 'none',
      isMemberMissing: !hasPeer,
      followsHotStandby: true,
      hasLink: this.now >= self.linkDownUntil + 1000,
    };
  }

  #step(self: Machine, other: Machine): void {
    const { now } = this;
    const claims = self.inbox.splice(0);
    if (self.isHung || now < self.offUntil) return;
    const situation = this.#situation(self, other);
    const guard = (self.guard ??= new AddressGuard(situation, now));
    const seen = `${situation.authority} ${self.copy} ${self.gateway.status} ${self.service} ${+situation.isOnMember}${+situation.hasLink}`;
    const inputs = guard.attention === 'none' ? [] : claims;
    for (const claim of seen !== self.seen || guard.wakeAt <= now ? [undefined, ...inputs] : inputs)
      for (const action of guard.step(situation, now, claim)) {
        if (action.kind === 'probe') this.#probe(self, other, action.priority);
        else if (action.kind === 'announce') this.#announce(self, other);
        else self.startedAt = action.kind === 'silence' ? -Infinity : now;
      }
    self.seen = seen;
    this.#ping(self, !situation.isMemberMissing, guard.isContested);
    this.#place(self, other, situation, guard);
    if (self.copy === 'active' && BURST_MS.has(now - self.startedAt)) this.#announce(self, other);
  }

  /** The policy engine and the agent. */
  #place(self: Machine, other: Machine, situation: AddressSituation, guard: AddressGuard): void {
    const { isMemberMissing, isFailing, isOnMember, hasLink } = situation;
    const isOtherHealthier = isFailing && other.service === 'working';
    const isOtherBetter = isOtherHealthier || (other.position === 0 && isFailing === (other.service !== 'working'));
    const moves = !isMemberMissing && (isOnMember ? isOtherBetter : isOtherHealthier);
    if (self.copy === 'changing') [self.copy, self.startedAt] = ['active', this.now];
    else if (self.copy === 'active') {
      if (!hasLink || moves || guard.hold !== undefined) self.copy = 'none';
    } else if (hasLink && !isOnMember && guard.hold === undefined && guard.mayStart(situation, this.now)) {
      if (!isFailing || (isMemberMissing ? guard.isUnclaimed : !isOtherBetter)) self.copy = 'changing';
    }
  }

  #ping(self: Machine, hasPeer: boolean, isContested: boolean): void {
    const ping = this.gateway === 'none' ? undefined : self.gateway.step({ hasPeer, isContested }, this.now);
    if (ping === undefined || this.gateway === 'down') return;
    if (this.gateway === 'answers' && this.#passes(self, self, 'ip')) self.gateway.answered('ip');
    if (ping.withArp && this.#passes(self, self, 'frames')) self.gateway.answered('link');
  }

  #probe(self: Machine, other: Machine, priority: number): void {
    if (this.requests === 'nothing' || !this.#passes(self, other, 'frames')) return;
    if (this.requests === 'everything') other.inbox.push({ kind: 'probe', priority, hardware: `${self.position}` });
    if (other.copy === 'active' && this.#passes(other, self, 'frames'))
      self.inbox.push({ kind: 'answer', hardware: `${other.position}` });
  }

  #announce(self: Machine, other: Machine): void {
    if (!this.#isConnected(self) || drops(self.filters.out, 'frames')) return;
    this.announcers.add(self);
    if (this.client !== self) this.clientChanges += 1;
    this.client = self;
    if (this.#passes(self, other, 'frames')) other.inbox.push({ kind: 'announcement', hardware: `${self.position}` });
  }
}
