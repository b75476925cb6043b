/**
 * Simulates two sites and an arbiter in virtual time, running the production code. DCs crash and are replaced, paths
 * fail in one direction, clocks drift, and operators grant, move and revoke the ticket. The ticket protects a service
 * that takes time to start and stop; each site runs it according to its CIB, as the policy engine would.
 */
import { type Random, seededRandom } from '@systole/kernel';
import { decodeTicketMessage, encodeTicketMessage, type TicketMessage } from '../src/tickets/messages.ts';
import { type SiteEffect, type SiteInput, type SiteTicket, SiteTickets, type SiteView } from '../src/tickets/site.ts';
import { type TicketLease, TicketVoter } from '../src/tickets/voter.ts';

const lengthMs = 12_000;
/** The operator must choose this to cover a DC failover plus the longest stop. */
const afterMs = 10_000;
const nextDcMaxMs = 4500;
const stopMaxMs = 3500;
/** How long an operator waits for a ticket to be pinned. */
const pinTimeoutMs = 2000;
/** The maximum wall-clock skew within one site. */
const skewMs = 500;

const sites = ['north', 'south'] as const;
type SiteName = (typeof sites)[number];
const voters = [...sites, 'arbiter'] as const;

/** Overrides that make up a broken variant. */
export interface Variant {
  readonly makeSite?: (firstNumber: number, self: string) => Pick<SiteTickets, 'step' | 'wakeAt'>;
  readonly makeVoter?: (saved: readonly TicketLease[], now: number) => Pick<TicketVoter, 'take' | 'commit'>;
}

interface Dc {
  readonly tickets: Pick<SiteTickets, 'step' | 'wakeAt'>;
  readonly wallOffset: number;
  wakeAt: number;
}

interface Site {
  readonly name: SiteName;
  readonly rate: number;
  cib: SiteTicket;
  dc: Dc | undefined;
  dcs: number;
  isQuorate: boolean;
  /** The state of the protected service. */
  service: 'stopped' | 'starting' | 'started' | 'stopping';
  epoch: number;
  /** Maintenance mode: nothing is started or stopped, whatever happens to the ticket. */
  isHandsOff: boolean;
  /** The site has no DC, as during an upgrade. */
  isStopped: boolean;
}

interface Entry {
  readonly at: number;
  readonly run: () => void;
}

export class SitesWorld {
  readonly random: Random;
  readonly #variant: Variant;
  readonly sites: Readonly<Record<SiteName, Site>>;
  readonly log: string[] = [];
  /** The first invariant violation. */
  broken: string | undefined;
  now = 0;
  readonly #entries: Entry[] = [];
  #cuts = new Set<string>();
  #voter: Pick<TicketVoter, 'take' | 'commit'> | undefined;
  #saved: readonly TicketLease[] = [];
  readonly #arbiterRate: number;
  #isCalm = false;

  constructor(seed: number, variant: Variant = {}) {
    this.random = seededRandom(seed);
    this.#variant = variant;
    const isAutomatic = this.random.integer(4) > 0;
    this.#arbiterRate = this.#rate();
    const site = (name: SiteName): Site => ({
      name,
      rate: this.#rate(),
      cib: { id: 'T', isGranted: false, isStandby: false, isInUse: false, isAutomatic },
      dc: undefined,
      dcs: 0,
      isQuorate: true,
      service: 'stopped',
      epoch: 0,
      isHandsOff: false,
      isStopped: false,
    });
    this.sites = { north: site('north'), south: site('south') };
    this.#startArbiter();
    for (const name of sites) this.#startDc(this.sites[name]);
  }

  #rate(): number {
    return 1 + (this.random.integer(401) - 200) / 1_000_000;
  }

  /** Schedules an event. The list is sorted so that the next event is last. */
  #at(at: number, run: () => void): void {
    let [low, high] = [0, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#entries[middle]?.at ?? 0) > at) low = middle + 1;
      else high = middle;
    }
    this.#entries.splice(low, 0, { at, run });
  }

  after(delayMs: number, run: () => void): void {
    this.#at(this.now + delayMs, run);
  }

  /** Runs for `ms`, or until an invariant is violated. */
  pass(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const next = this.#entries.at(-1);
      if (next === undefined || next.at > end || this.broken !== undefined) break;
      this.#entries.pop();
      this.now = Math.max(this.now, next.at);
      next.run();
    }
    if (this.broken === undefined) this.now = end;
  }

  pick<T>(from: readonly T[]): T {
    const one = from[this.random.integer(from.length)];
    if (one === undefined) throw new RangeError('nothing to pick from');
    return one;
  }

  record(text: string): void {
    this.log.push(`${(this.now / 1000).toFixed(3)} ${text}`);
  }

  // ---- faults and operators ------------------------------------------------------------------------------------------

  order(name: SiteName, order: SiteTicket['order']): void {
    const site = this.sites[name];
    if (!site.isQuorate || order === undefined) return;
    this.record(`ORDER at ${name}: ${JSON.stringify(order)}`);
    site.cib = { ...site.cib, order };
    this.#observe(site);
  }

  /** Injects one random fault. Most faults clear by themselves. */
  fault(): void {
    const site = this.sites[this.pick(sites)];
    const lastsMs = 500 + this.random.integer(40_000);
    switch (this.random.integer(8)) {
      case 0:
      case 1: {
        const [from, to] = [this.pick(voters), this.pick(voters)];
        this.record(`CUT ${from} to ${to} for ${lastsMs}`);
        this.#cuts.add(`${from} ${to}`);
        this.after(lastsMs, () => this.#cuts.delete(`${from} ${to}`));
        break;
      }
      case 2: {
        this.record(`CUT OFF ${site.name} for ${lastsMs}`);
        const paths = voters.flatMap((other) => [`${site.name} ${other}`, `${other} ${site.name}`]);
        for (const path of paths) this.#cuts.add(path);
        this.after(lastsMs, () => {
          for (const path of paths) this.#cuts.delete(path);
        });
        break;
      }
      case 3:
      case 4:
        this.record(`DC of ${site.name} dies`);
        site.dc = undefined;
        this.after(300 + this.random.integer(nextDcMaxMs - 300), () => this.#startDc(site));
        break;
      case 5:
        this.record(`${site.name} loses quorum for ${lastsMs}`);
        site.isQuorate = false;
        this.#observe(site);
        this.after(lastsMs, () => {
          site.isQuorate = true;
          this.#observe(site);
        });
        break;
      default:
        this.record(`the arbiter is down for ${lastsMs}`);
        this.#voter = undefined;
        this.after(lastsMs, () => this.#startArbiter());
    }
  }

  /**
   * Puts the site that runs the service into maintenance, so that its loss policy cannot act, and may stop its daemon.
   * As the shell instructs them to, operators end the maintenance immediately if the ticket is not pinned.
   */
  maintenance(): void {
    const site = sites.map((name) => this.sites[name]).find(({ service }) => service === 'started');
    const hasTime = (site?.cib.expiresAt ?? 0) - this.#wall(0) > pinTimeoutMs + skewMs;
    if (site?.dc === undefined || !site.isQuorate || site.isHandsOff || !site.cib.isGranted || !hasTime) return;
    const lastsMs = 5000 + this.random.integer(90_000);
    const end = (): void => {
      this.record(`MAINTENANCE of ${site.name} ends`);
      [site.isHandsOff, site.isStopped] = [false, false];
      this.#startDc(site);
      this.#observe(site);
    };
    this.record(`MAINTENANCE of ${site.name} for ${lastsMs}`);
    site.isHandsOff = true;
    this.#observe(site);
    this.after(pinTimeoutMs, () => {
      if (site.cib.isPinned !== true) return end();
      this.after(lastsMs, end);
      if (this.random.integer(2) === 0) return;
      this.record(`the daemon of ${site.name} is stopped`);
      [site.isStopped, site.dc] = [true, undefined];
    });
  }

  calm(): void {
    this.record('CALM');
    this.#isCalm = true;
    this.#cuts.clear();
    if (this.#voter === undefined) this.#startArbiter();
    for (const name of sites) {
      const site = this.sites[name];
      site.isQuorate = true;
      if (site.dc === undefined) this.#startDc(site);
      this.#observe(site);
    }
  }

  // ---- the arbiter ----------------------------------------------------------------------------------------------------

  #startArbiter(): void {
    if (this.#voter !== undefined) return;
    const make = this.#variant.makeVoter ?? ((saved, now) => new TicketVoter('arbiter', saved, now));
    this.#voter = make(this.#saved, this.now * this.#arbiterRate);
  }

  #arbiterTakes(from: SiteName, message: TicketMessage): void {
    const voter = this.#voter;
    if (voter === undefined || message.type === 'answer') return;
    const vote = voter.take(message, this.now * this.#arbiterRate);
    if (vote === undefined) return;
    const { answer, lease } = vote;
    if (lease === undefined) {
      this.#send('arbiter', from, answer);
      return;
    }
    // The lease is saved before the response is sent.
    this.after(1 + this.random.integer(20), () => {
      if (this.#voter !== voter) return;
      this.#saved = [...this.#saved.filter(({ ticket }) => ticket !== lease.ticket), lease];
      voter.commit(lease, this.now * this.#arbiterRate, message.number);
      this.#send('arbiter', from, answer);
    });
  }

  // ---- sites ------------------------------------------------------------------------------------------------------------

  #startDc(site: Site): void {
    if (site.dc !== undefined || site.isStopped) return;
    site.dcs += 1;
    const firstNumber = site.dcs * 1_000_000;
    const tickets =
      this.#variant.makeSite?.(firstNumber, site.name) ?? new SiteTickets({ self: site.name, voters }, firstNumber);
    site.dc = { tickets, wallOffset: this.random.integer(2 * skewMs) - skewMs, wakeAt: Number.POSITIVE_INFINITY };
    this.#observe(site);
  }

  #view(site: Site, { wallOffset }: Dc): SiteView {
    const isInUse = site.service !== 'stopped';
    return {
      isActing: site.isQuorate,
      tickets: [{ ...site.cib, isInUse, needsPin: site.isHandsOff }],
      lengthMs,
      afterMs,
      wall: this.#wall(wallOffset),
    };
  }

  #wall = (offset: number): number => 1_700_000_000_000 + this.now + offset;

  #observe(site: Site): void {
    if (site.dc !== undefined) this.#give(site, site.dc, undefined);
    this.#decide(site);
  }

  #give(site: Site, dc: Dc, input: SiteInput | undefined): void {
    const now = this.now * site.rate;
    const effects = [...dc.tickets.step({ type: 'observe', view: this.#view(site, dc) }, now)];
    if (input !== undefined) effects.push(...dc.tickets.step(input, now));
    for (const effect of effects) this.#carryOut(site, dc, effect);
    const wakeAt = dc.tickets.wakeAt(now);
    if (wakeAt === undefined) return;
    const at = Math.ceil(Math.max(this.now + 1, wakeAt / site.rate));
    if (at >= dc.wakeAt && dc.wakeAt > this.now) return;
    dc.wakeAt = at;
    this.#at(at, () => {
      if (site.dc === dc && dc.wakeAt === at) this.#give(site, dc, { type: 'tick' });
    });
  }

  #carryOut(site: Site, dc: Dc, effect: SiteEffect): void {
    if (effect.type === 'send') {
      this.#send(site.name, effect.to, effect.message);
      return;
    }
    const { number, change } = effect;
    // The change is ordered and durable. If the DC crashes in the meantime, it may or may not take effect.
    const isMeant = this.random.integer(2) === 0;
    this.after(1 + this.random.integer(this.#isCalm ? 20 : 300), () => {
      const isDone = site.isQuorate && (site.dc === dc || isMeant);
      if (isDone) {
        const { order: _order, note, expiresAt, ...rest } = change;
        if (typeof note === 'string') this.record(`${site.name}: ${note}`);
        const { order, ...before } = site.cib;
        const kept = change.order === null || order === undefined ? {} : { order };
        const expiry = expiresAt === undefined || expiresAt === null ? {} : { expiresAt };
        const { expiresAt: _expiry, ...without } = before;
        site.cib = { ...(expiresAt === null ? without : before), ...rest, ...expiry, ...kept };
        if (change.isGranted !== undefined)
          this.record(`${site.name} ${change.isGranted ? 'HAS' : 'does not have'} the ticket`);
      }
      if (site.dc === dc) this.#give(site, dc, { type: 'changed', number, isDone });
      this.#decide(site);
    });
  }

  /** Starts or stops the service as the site's policy engine would, by its DC's clock. */
  #decide(site: Site): void {
    if (site.dc === undefined || site.isHandsOff) return; // nothing is planned, and the service keeps running
    const { isGranted, isStandby, expiresAt } = site.cib;
    const wall = Math.floor(this.#wall(site.dc.wallOffset) / 1000) * 1000;
    const isHeld = isGranted && expiresAt !== undefined && expiresAt > wall;
    const mayRun = isHeld && !isStandby && site.isQuorate;
    if (mayRun && site.service === 'stopped') this.#serve(site, 'starting', 'started', 2000);
    if (!mayRun && (site.service === 'started' || site.service === 'starting'))
      this.#serve(site, 'stopping', 'stopped', stopMaxMs);
    if (isHeld) this.#at(this.now + expiresAt - wall, () => this.#decide(site));
  }

  #serve(site: Site, during: Site['service'], then: Site['service'], maxMs: number): void {
    const epoch = (site.epoch += 1);
    site.service = during;
    this.record(`${site.name} ${during}`);
    const other = this.sites[site.name === 'north' ? 'south' : 'north'];
    if (during === 'starting' && other.service !== 'stopped')
      this.broken ??= `S22: it is started in ${site.name} while it is ${other.service} in ${other.name}`;
    this.after(10 + this.random.integer(maxMs), () => {
      if (site.epoch !== epoch) return;
      site.service = then;
      this.#observe(site);
    });
  }

  // ---- the network ----------------------------------------------------------------------------------------------------

  #send(from: string, to: string, message: TicketMessage): void {
    const bytes = encodeTicketMessage(message);
    const copies = this.random.integer(20) === 0 ? 2 : 1;
    for (let copy = 0; copy < copies; copy += 1) {
      if (!this.#isCalm && this.random.integer(20) === 0) continue;
      const isLate = !this.#isCalm && this.random.integer(20) === 0;
      this.after(1 + this.random.integer(isLate ? 15_000 : 60), () => {
        if (this.#cuts.has(`${from} ${to}`)) return;
        const arrived = decodeTicketMessage(bytes);
        if (arrived === undefined) throw new Error('a message could not be decoded');
        if (to === 'arbiter') this.#arbiterTakes(from as SiteName, arrived);
        else {
          const site = this.sites[to as SiteName];
          if (site.dc !== undefined) this.#give(site, site.dc, { type: 'message', message: arrived });
        }
      });
    }
  }
}
