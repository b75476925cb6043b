/**
 * One status for all who ask: shells, pages, monitoring and helper programs. The CIB is read again only when it has changed, or
 * when time may have changed what it means; the rest is made for each answer, since it costs little. Nobody is told what was
 * before his question: who asks while a large CIB changes all the time waits instead, so that questions take a tenth of the time.
 */
import { noFacts, type TroubleFacts } from '@systole/diagnostics/troubles/facts';
import { troubles } from '@systole/diagnostics/troubles/troubles';
import type { StatusReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import { Beginnings, type EventSource } from './beginnings.ts';
import { withoutEmptyProbes } from './empty-probes.ts';
import { onlyWith } from './one-resource.ts';
import { type CibReading, readCib, statusReport } from './status-report.ts';
import type { StatusSources } from './status-sources.ts';
import { ConfigurationReader, memberFacts } from './trouble-facts.ts';

/** Failures expire and rules begin to hold without a change: so long they may be told late. */
const rereadMs = 1000;
/** A large CIB may take a twentieth of the time, not more. */
const rereadShare = 20;
/** The same where it has changed, and somebody asks. */
const askedShare = 10;

interface Kept {
  readonly cib: Cib;
  readonly isQuorate: boolean;
  readonly dc: string | undefined;
  readonly reading: CibReading;
  readonly until: number;
  /** Before, it is not read again for somebody who can wait. */
  readonly restUntil: number;
}

export class SharedStatus {
  readonly #sources: StatusSources;
  readonly #beginnings: Beginnings;
  readonly #configuration = new ConfigurationReader();
  #kept: Kept | undefined;
  /** Of single resources, read from one CIB. */
  #places: { readonly cib?: Cib; readonly byName: Map<string, Kept> } = { byName: new Map() };
  #rest: Promise<void> | undefined;

  constructor(sources: StatusSources, events: EventSource) {
    this.#sources = sources;
    this.#beginnings = new Beginnings(events);
  }

  /** Then a status may be made; for all who wait it is one. With 1000 resources on 32 nodes that takes a second at most. */
  async ready(): Promise<void> {
    const waitMs = (this.#kept?.restUntil ?? 0) - this.#sources.now();
    if (waitMs <= 0 || this.#isFresh(this.#kept)) return;
    this.#rest ??= new Promise((resolve) => {
      setTimeout(() => {
        this.#rest = undefined;
        resolve();
      }, waitMs);
    });
    await this.#rest;
  }

  async current(): Promise<StatusReport> {
    await this.ready();
    return this.report();
  }

  /** At once, whatever that costs: for agents, on which a failover may wait. */
  report(): StatusReport {
    const report = this.#bare();
    return { ...report, troubles: troubles(report, this.#sources.wall(), this.#facts()) };
  }

  /** Where one resource runs, at once: load balancers do not wait, and act on what they are told. */
  async placesOf(name: string): Promise<Pick<StatusReport, 'node' | 'resources'>> {
    const { self, cib } = this.#sources.node;
    if (!this.#isFresh(this.#kept)) {
      if (this.#places.cib !== cib) this.#places = { cib, byName: new Map() };
      const known = this.#places.byName.get(name);
      if (this.#isFresh(known)) return { node: self, resources: known.reading.resources };
      const part = onlyWith(cib, name);
      if (part !== undefined) {
        const kept = this.#read(cib, part);
        this.#places.byName.set(name, kept);
        return { node: self, resources: kept.reading.resources };
      }
      await this.ready();
    }
    return { node: self, resources: this.#reading().resources };
  }

  /**
   * What is left of it for somebody who may read only part. Troubles are told anew by that part, without who changed what: that is
   * read by who may read all.
   */
  part(choose: (report: StatusReport) => StatusReport, isKnown: (resource: string) => boolean): StatusReport {
    const report = choose(this.#bare());
    const { departures, leftovers } = this.#facts();
    const facts = { ...noFacts, departures, leftovers: leftovers.filter(({ resource }) => isKnown(resource)) };
    return { ...report, troubles: troubles(report, this.#sources.wall(), facts) };
  }

  #bare(): StatusReport {
    return statusReport(this.#sources, this.#reading());
  }

  #reading(): CibReading {
    const { cib } = this.#sources.node;
    if (!this.#isFresh(this.#kept)) this.#kept = this.#read(cib, cib);
    return this.#kept.reading;
  }

  #isFresh(kept: Kept | undefined): kept is Kept {
    const { node, now } = this.#sources;
    const { quorum, dc } = node.controller.state;
    return kept?.cib === node.cib && kept.isQuorate === (quorum === 'held') && kept.dc === dc && now() < kept.until;
  }

  /** `part`: what is read of it. */
  #read(cib: Cib, part: Cib): Kept {
    const { node, now, wall, timeZone } = this.#sources;
    const { quorum, dc } = node.controller.state;
    const isQuorate = quorum === 'held';
    const begin = now();
    const reading = readCib(withoutEmptyProbes(part), { isQuorate, dc, at: wall(), timeZone });
    const cost = now() - begin;
    const until = begin + Math.max(rereadMs, rereadShare * cost);
    return { cib, isQuorate, dc, reading, until, restUntil: begin + askedShare * cost };
  }

  #facts(): TroubleFacts {
    const { node, now, isOverCorosync = false } = this.#sources;
    const certificateProblem = this.#sources.certificateProblem?.();
    const messaging = node.messagingStatus(now());
    return {
      ...this.#beginnings.facts,
      ...this.#configuration.read(this.#sources),
      ...(certificateProblem === undefined ? {} : { certificateProblem }),
      ...memberFacts(messaging, (id) => node.nodeName(id)),
      ...(isOverCorosync && messaging.links.every(({ up }) => !up) ? { isWithoutCorosync: true } : {}),
    };
  }
}
