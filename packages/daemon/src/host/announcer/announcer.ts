/**
 * Announces floating IP addresses to the neighbours, and watches for duplicates, for as long as an agent's file requests it.
 *
 * On start, an agent writes its request to a file (`announcement-file.ts`), and it empties the file before removing the
 * addresses. The file is re-read before each round of packets, because a late announcement from the old node would steal
 * the address back. Problems are written to `FILE.finding`, which the agent's monitor reports.
 *
 * An address is announced again as soon as another host has released it. Whether to defend it before that depends on
 * quorum, so the node decides that (`address-prober.ts`).
 *
 * The daemon announces on behalf of its agents, because a separate process would send its first packet 80 ms later. If
 * the daemon cannot, or the agent is run manually, `../../announcer.ts` handles one file.
 */
import { writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '@systole/linux/system/error-text';
import type { PacketSockets } from '@systole/linux/native/packet-socket';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import {
  type Announcement,
  type Announcing,
  pauses,
  type PlacedAddress,
  readAnnouncement,
  refreshes,
} from './announcement-file.ts';
import { ClaimListener } from './claim-listener.ts';
import { Links } from './links.ts';

/** How long to wait for replies after each duplicate address probe. */
const probeWaitsMs = [300, 300, 400];
/** The pause between the checks of a known duplicate. */
const recheckMs = 1000;
/** A host that adds an address without announcing it answers only those who ask, so listening alone would miss it. */
const probeEveryMs = 20_000;
/** In a planned move, the previous node keeps the address briefly. It is not a duplicate during this time. */
const handoverMs = 3000;

export interface AnnouncerReports {
  /** Called with each problem that is written to a `.finding` file. */
  readonly problem: (address: string, text: string) => void;
  readonly restored: (address: string, text: string) => void;
  /** The `.finding` file cannot be written. */
  readonly failed: (path: string, error: unknown) => void;
}

/** The work for one version of one file. */
interface Job {
  readonly path: string;
  readonly text: string;
  readonly wanted: Announcement;
  readonly findings: { announcing: string; duplicate: string };
  readonly subscriptions: (() => void)[];
  /** The addresses that another host may have. */
  readonly suspects: Set<PlacedAddress>;
  isProbing: boolean;
  /** Incremented to end the running series of announcements. */
  series: number;
}

export class Announcer {
  readonly #self: Announcing;
  readonly #sockets: PacketSockets;
  readonly #reports: AnnouncerReports;
  readonly #claims: ClaimListener;
  readonly #jobs = new Map<string, Job>();

  constructor(self: Announcing, sockets: PacketSockets, reports: AnnouncerReports) {
    this.#self = self;
    this.#sockets = sockets;
    this.#reports = reports;
    this.#claims = new ClaimListener(sockets);
  }

  /**
   * Executes the file's request unless it is already in progress, and returns whether there is one. `isKnown` means that
   * the addresses were announced before this process started.
   */
  follow(path: string, isKnown = false): boolean {
    const text = textOrEmpty(path);
    const previous = this.#jobs.get(path);
    if (previous?.text === text) return true;
    this.#jobs.delete(path);
    for (const end of previous?.subscriptions ?? []) end();
    const wanted = readAnnouncement(text);
    if (wanted?.by !== this.#self) return false;
    // A finding from before the restart is checked again, so that it can clear.
    const duplicate = isKnown ? textOrEmpty(`${path}.finding`).trim() : '';
    const findings = { announcing: '', duplicate };
    const job: Job = {
      path,
      text,
      wanted,
      findings,
      subscriptions: [],
      suspects: new Set(),
      isProbing: false,
      series: 0,
    };
    this.#jobs.set(path, job);
    this.#announce(job, isKnown);
    if (wanted.cause === 'restore' && !isKnown) {
      const message = `${basename(path)}: restored an IP address that was deleted outside the cluster`;
      this.#reports.restored(firstAddress(job), message);
    }
    if (wanted.duplicates !== 'never') {
      const probesFirst = isKnown ? duplicate !== '' : wanted.duplicates === 'after';
      // Opening a socket takes milliseconds, so the rest of a failover goes first.
      setTimeout(() => this.#watch(job, probesFirst), wanted.cause === 'move' && !isKnown ? handoverMs : 0);
    }
    return true;
  }

  /** Returns false if the file has no request. */
  announceAgain(path: string): boolean {
    const job = this.#jobs.get(path);
    if (job !== undefined) this.#announce(job, false);
    return job !== undefined;
  }

  /** Cancels the remaining announcements, because the address is about to be removed. */
  silence(path: string): void {
    const job = this.#jobs.get(path);
    if (job !== undefined) job.series += 1;
  }

  /** Sends the initial announcements of a request that is not in a file. Calls `sent` after each round, with its error. */
  async announceOnce(wanted: Announcement, sent: (problem: string) => void): Promise<void> {
    const run = async ([family, addresses]: readonly [number, readonly PlacedAddress[]]): Promise<void> => {
      for (const pause of pauses({ ...wanted, refreshS: 0 }, family)) {
        if (pause > 0) await sleep(pause);
        sent(this.#sendRound(addresses));
      }
    };
    await Promise.all([...byFamily(wanted)].map(run));
  }

  /** Returns the hardware address of another host that claims the address. @throws Error if it cannot be probed. */
  async otherHolder(placed: PlacedAddress): Promise<string | undefined> {
    return (await this.#probe([placed])).get(placed);
  }

  #isCurrent(job: Job): boolean {
    return this.#jobs.get(job.path) === job && textOrEmpty(job.path) === job.text;
  }

  #record(job: Job, kind: keyof Job['findings'], finding: string): void {
    if (job.findings[kind] === finding || !this.#isCurrent(job)) return;
    job.findings[kind] = finding;
    if (finding !== '') this.#reports.problem(firstAddress(job), finding);
    const all = Object.values(job.findings).filter((one) => one !== '');
    try {
      writeFileSync(`${job.path}.finding`, all.length === 0 ? '' : `${all.join('; ')}\n`);
    } catch (error) {
      this.#reports.failed(job.path, error);
    }
  }

  /** Starts a series of announcements for each address family, and ends the previous one. */
  #announce(job: Job, onlyRefreshes: boolean): void {
    const { wanted } = job;
    const series = ++job.series;
    const run = async (family: number, addresses: readonly PlacedAddress[]): Promise<void> => {
      for (const pause of onlyRefreshes ? refreshes(wanted.refreshS) : pauses(wanted, family)) {
        if (pause > 0) await sleep(pause);
        if (job.series !== series || !this.#isCurrent(job)) return;
        this.#record(job, 'announcing', this.#sendRound(addresses));
      }
    };
    for (const [family, addresses] of byFamily(wanted)) void run(family, addresses);
  }

  /** Announces or probes the addresses that are on an interface that is up. Returns the first error, or an empty string. */
  #sendRound(addresses: readonly PlacedAddress[], action: 'announce' | 'probe' = 'announce'): string {
    const links = new Links(this.#sockets);
    let problem = '';
    for (const placed of addresses) {
      try {
        if (links.has(placed.address)) links[action](placed);
      } catch (error) {
        problem ||= `${placed.address} could not be ${action}d on ${placed.interface}: ${errorText(error)}`;
      }
    }
    return problem;
  }

  #watch(job: Job, probesFirst: boolean): void {
    if (!this.#isCurrent(job)) return;
    const suspect = (addresses: readonly PlacedAddress[]): void => {
      for (const placed of addresses) job.suspects.add(placed);
      if (!job.isProbing) void this.#checkSuspects(job);
    };
    const links = new Links(this.#sockets);
    try {
      for (const placed of job.wanted.addresses)
        job.subscriptions.push(
          this.#claims.subscribe(links, placed, ({ kind }) => kind !== 'probe' && suspect([placed])),
        );
    } catch (error) {
      this.#record(job, 'duplicate', cannotCheck(job, error));
      return;
    }
    if (probesFirst) suspect(job.wanted.addresses);
    const timer = setInterval(() => {
      // The full check reports why a probe cannot be sent.
      if (this.#isCurrent(job) && this.#sendRound(job.wanted.addresses, 'probe') !== '') suspect(job.wanted.addresses);
    }, probeEveryMs).unref();
    job.subscriptions.push(() => clearInterval(timer));
  }

  /** Probes until no other host answers. A single claim is not reported, because it may be a late packet. */
  async #checkSuspects(job: Job): Promise<void> {
    job.isProbing = true;
    while (job.suspects.size > 0 && this.#isCurrent(job)) {
      const suspects = [...job.suspects];
      job.suspects.clear();
      const hadDuplicate = job.findings.duplicate !== '';
      try {
        const holders = await this.#probe(suspects);
        this.#record(job, 'duplicate', describeDuplicates(holders));
        for (const placed of holders.keys()) job.suspects.add(placed);
        if (holders.size === 0 && hadDuplicate) this.#announce(job, false);
      } catch (error) {
        this.#record(job, 'duplicate', cannotCheck(job, error));
        for (const placed of suspects) job.suspects.add(placed);
      }
      if (job.suspects.size > 0) await sleep(recheckMs);
    }
    job.isProbing = false;
  }

  /** Returns the addresses that another host answers for, with its hardware address. */
  async #probe(addresses: readonly PlacedAddress[]): Promise<ReadonlyMap<PlacedAddress, string>> {
    const links = new Links(this.#sockets);
    const holders = new Map<PlacedAddress, string>();
    const subscriptions: (() => void)[] = [];
    try {
      for (const placed of addresses)
        subscriptions.push(
          this.#claims.subscribe(
            links,
            placed,
            ({ kind, hardware }) => kind !== 'probe' && holders.set(placed, hardware),
          ),
        );
      for (const waitMs of probeWaitsMs) {
        for (const placed of addresses) if (!holders.has(placed)) links.probe(placed);
        await sleep(waitMs);
        this.#claims.read();
        if (holders.size === addresses.length) break;
      }
      return holders;
    } finally {
      for (const end of subscriptions) end();
    }
  }
}

const byFamily = ({ addresses }: Announcement): ReadonlyMap<number, readonly PlacedAddress[]> =>
  Map.groupBy(addresses, ({ address }) => isIP(address));

const firstAddress = ({ wanted }: Job): string => wanted.addresses[0]?.address ?? '';

const cannotCheck = (job: Job, error: unknown): string =>
  `could not check for another host with ${firstAddress(job)}: ${errorText(error)}`;

function describeDuplicates(holders: ReadonlyMap<PlacedAddress, string>): string {
  const [first] = [...holders].toSorted(([a], [b]) => (a.address < b.address ? -1 : 1));
  if (first === undefined) return '';
  const more = holders.size === 1 ? '' : ` and ${holders.size - 1} more`;
  return `another host answers for ${first[0].address}${more}, too: ${first[1]}`;
}
