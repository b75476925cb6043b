/** Maintains one node's availability record from successive observations of the services. */
import type { AvailabilityRecord, EventRow, Period, RecordedOutage } from '@systole/api';
import { outageCount } from '@systole/api/availability';
import { resourceIdOf } from '@systole/cib';
import { isUnavailable } from '@systole/pe/services';
import { withServiceEntries } from './availability.ts';
import { silenceOf } from './logged-outages.ts';
import {
  type ConfiguredService,
  entryOfService,
  type Observed,
  serviceOfEntry,
  wholeService,
} from './observed-services.ts';

const dayMs = 86_400_000;
/** Thirteen whole months, and the current one. */
const retentionMs = 430 * dayMs;
/** A deletion that is undone within this time was an outage. After it, only the history of whole services is kept. */
const undoMs = 7 * dayMs;
/** Beyond this many, the services that were removed first lose their history. */
const removedServicesMax = 1000;
/** Above this many outages of one service, all but the newest are summed up by day. */
const outagesMax = 600;
const detailedOutages = 100;
const causeLengthMax = 160;
/** The runs that lead up to a crash loop are this short, or about as long as the last one. */
const shortRunMs = 10_000;
const loopRunMaxMs = 120_000;

interface Circumstances {
  readonly services?: readonly ConfiguredService[];
  /** The start of a procedure that is being rolled back. What it has created and now deletes was never in service. */
  readonly rolledBackSince?: number | undefined;
}

/** What was observed at one time. */
interface Observation {
  readonly at: number;
  readonly subjects: ReadonlyMap<string, Observed>;
  readonly eventsOf: (subject: Observed) => readonly EventRow[];
}

interface Entry {
  readonly name: string;
  firstUp?: number;
  deletedAt?: number;
  parts?: readonly string[];
  absences?: readonly Period[];
  outages: RecordedOutage[];
}

export class OutageLedger {
  #observed: AvailabilityRecord['observed'];
  readonly #entries: Map<string, Entry>;
  #before: ReadonlyMap<string, Observed> = new Map();
  /** The events that reported the loss of the nodes that have not rejoined. */
  readonly #losses = new Map<unknown, EventRow>();
  /** For each service whose current outage includes a crash loop, when it was last started. */
  readonly #loops = new Map<string, number | undefined>();
  readonly #interruptions = new Map<string, number>();
  readonly #waits = new Map<string, number>();
  #revision = 0;

  constructor(record?: AvailabilityRecord) {
    this.#observed = record?.observed ?? [];
    this.#entries = new Map(record?.services.map((one) => [one.name, { ...one, outages: [...one.outages] }]));
    const lastSeen = this.#observed.at(-1)?.to;
    if (lastSeen !== undefined) this.#presumeInterrupted(lastSeen);
  }

  /** Increases whenever the record changes. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Since when each service has not been known to be up, unless it was stopped on purpose or has never been up. An outage
   * does not begin again because this node has rebooted or regained quorum.
   */
  get interruptions(): ReadonlyMap<string, number> {
    return this.#interruptions;
  }

  /** Since when each service has been meant to run without being up, even if it is new or was stopped on purpose before. */
  get waits(): ReadonlyMap<string, number> {
    return this.#waits;
  }

  /** Unlike `interruptions`, this is also right for a service that has gone down since the last observation. */
  wasInService(name: string): boolean {
    return this.#interruptions.has(name) || this.#before.get(name)?.state === 'up';
  }

  get record(): AvailabilityRecord {
    const services = [...this.#entries.values()].map((entry) => ({ ...entry, outages: [...entry.outages] }));
    return { observed: this.#observed, services };
  }

  /** This node no longer knows the state of the cluster, because it has lost quorum or has stopped. */
  suspend(at: number): void {
    const last = this.#observed.at(-1);
    if (last === undefined || last.to !== undefined) return;
    this.#observed = [...this.#observed.slice(0, -1), { ...last, to: Math.max(last.from, at) }];
    this.#before = new Map();
    this.#losses.clear();
    this.#loops.clear();
    this.#presumeInterrupted(at);
    this.#revision += 1;
  }

  /** `events` are those since the previous observation. They supply causes, and never decide the state. */
  observe(
    at: number,
    primitives: ReadonlyMap<string, Observed>,
    events: readonly EventRow[],
    { services = [], rolledBackSince }: Circumstances = {},
  ): void {
    const last = this.#observed.at(-1);
    if (last === undefined || last.to !== undefined) {
      this.#observed = [...this.#observed, { from: at }];
      this.#revision += 1;
    }
    for (const row of events) {
      if (row.event === 'node.lost') this.#losses.set(row.fields['node'], row);
      if (row.event === 'node.joined') this.#losses.delete(row.fields['node']);
    }
    const byResource = Map.groupBy(events, ({ fields }) => resourceIdOf(String(fields['resource'])));
    const eventsOf = ({ name, parts = [name] }: Observed): readonly EventRow[] =>
      parts.flatMap((id) => byResource.get(id) ?? []).toSorted((a, b) => a.at - b.at);
    const subjects = new Map([...primitives, ...this.#wholeServices(services, primitives)]);
    for (const subject of subjects.values()) this.#update(subject, { at, subjects, eventsOf });
    for (const entry of this.#entries.values()) {
      if (subjects.has(entry.name)) continue;
      const isRolledBack =
        rolledBackSince !== undefined && entry.deletedAt === undefined && (entry.firstUp ?? at) >= rolledBackSince;
      if (entry.deletedAt === undefined) this.#revision += 1;
      entry.deletedAt ??= at;
      this.#interruptions.delete(entry.name);
      this.#waits.delete(entry.name);
      if (isRolledBack) this.#forget(entry);
      else this.#begin(entry, at, `${labelOf(entry)} was deleted`);
    }
    this.#before = subjects;
  }

  /** Drops what has expired, and bounds the size of the rest. */
  compact(now: number): void {
    const oldest = now - retentionMs;
    const isKept = ({ to = now }: { readonly to?: number }): boolean => to > oldest;
    this.#observed = this.#observed.filter(isKept).map((one) => ({ ...one, from: Math.max(one.from, oldest) }));
    const removals = [...this.#entries.values()].flatMap(({ parts, deletedAt }) => (parts && deletedAt) ?? []);
    const removedBefore = Math.max(oldest, removals.toSorted((a, b) => b - a)[removedServicesMax] ?? oldest);
    for (const entry of this.#entries.values()) {
      const isHistory = entry.parts !== undefined && entry.firstUp !== undefined;
      if ((entry.deletedAt ?? Infinity) < (isHistory ? removedBefore : now - undoMs)) this.#entries.delete(entry.name);
      if (entry.firstUp !== undefined) entry.firstUp = Math.max(entry.firstUp, oldest);
      const kept = entry.outages.filter(isKept);
      entry.outages =
        kept.length <= outagesMax
          ? kept
          : [...dailyTotals(kept.slice(0, -detailedOutages)), ...kept.slice(-detailedOutages)];
    }
  }

  #wholeServices(
    services: readonly ConfiguredService[],
    primitives: ReadonlyMap<string, Observed>,
  ): readonly (readonly [string, Observed])[] {
    if (this.#before.size === 0)
      for (const one of withServiceEntries(this.record, services).services)
        this.#entries.getOrInsert(one.name, { ...one, outages: [...one.outages] });
    return services.map((service) => {
      const isUp = this.#before.get(entryOfService(service.name))?.state === 'up';
      const isJoining = (id: string): boolean => isUp && primitives.get(id)?.state !== 'up' && !this.wasInService(id);
      const whole = wholeService(service, primitives, isJoining);
      return [whole.name, whole];
    });
  }

  #entryOf({ name, parts }: Observed, at: number): Entry {
    const entry = this.#entries.getOrInsert(name, { name, outages: [] });
    if (parts !== undefined) entry.parts = [...new Set([...(entry.parts ?? []), ...parts])];
    const { deletedAt, absences = [] } = entry;
    if (deletedAt === undefined) return entry;
    delete entry.deletedAt;
    this.#revision += 1;
    if (at - deletedAt <= undoMs || entry.firstUp === undefined) return entry;
    this.#end(entry, deletedAt);
    entry.absences = [...absences, { from: deletedAt, to: at }];
    return entry;
  }

  #update(subject: Observed, observation: Observation): void {
    const { name, state, cause: known, since } = subject;
    const { at, eventsOf } = observation;
    const entry = this.#entryOf(subject, at);
    const before = this.#before.get(name);
    if (subject.parts === undefined) this.#timeInterruption(subject, entry, at);
    const startedAt = eventsOf(subject).findLast(isStart)?.at ?? this.#loops.get(name);
    if (state === 'up') {
      // A crash loop is known to be over only some time after the start that ended it.
      this.#end(entry, before?.state === 'crash-loop' ? (startedAt ?? at) : at);
      this.#loops.delete(name);
      return;
    }
    if (state === 'unwanted' && entry.firstUp === undefined) {
      if (entry.outages.splice(0).length > 0) this.#revision += 1;
      return;
    }
    if (known !== undefined) return this.#begin(entry, since ?? at, known, { isUnreachable: true });
    const kind = state === 'unwanted' ? {} : ({ isUnplanned: true } as const);
    const failure = this.#failureOf(subject, observation);
    const label = labelOf(subject);
    if (failure !== undefined) this.#begin(entry, Math.min(at, failure.at - silenceOf(failure)), failure.text, kind);
    else if (state === 'unwanted') this.#begin(entry, at, `${label} was stopped on request`);
    else {
      const fallback = `${label} was ${before === undefined ? 'not running' : 'stopped, moved or demoted'}`;
      this.#begin(entry, at, this.#neededOutage(subject, observation) ?? fallback, kind);
    }
    if (state !== 'crash-loop') return;
    if (!this.#loops.has(name)) this.#joinCrashes(entry);
    this.#loops.set(name, startedAt);
  }

  #timeInterruption({ name, state, cause }: Observed, { firstUp }: Entry, at: number): void {
    const before = this.#before.get(name);
    if (!isUnavailable({ state }) || cause !== undefined) this.#interruptions.delete(name);
    else if (before === undefined ? firstUp !== undefined : before.state === 'up')
      this.#interruptions.getOrInsert(name, at);
    if (isUnavailable({ state })) this.#waits.getOrInsert(name, at);
    else this.#waits.delete(name);
  }

  #failureOf(subject: Observed, { eventsOf }: Observation): EventRow | undefined {
    const losses = this.#before.get(subject.name)?.servers.flatMap((node) => this.#losses.get(node) ?? []);
    return eventsOf(subject).find(({ event }) => event === 'resource.failed') ?? losses?.[0];
  }

  /** The cause of a service that is down because one that it needs is, directly or not. */
  #neededOutage(subject: Observed, observation: Observation): string | undefined {
    const needs = new Set(subject.needs);
    for (const name of needs) {
      const needed = observation.subjects.get(name);
      if (needed === undefined) continue;
      const last = this.#entries.get(name)?.outages.at(-1);
      const recorded = last?.to === undefined ? last?.cause : undefined;
      const cause = needed.state === 'up' ? undefined : (recorded ?? this.#failureOf(needed, observation)?.text);
      if (cause !== undefined) return `${labelOf(subject)} needs ${labelOf(needed)}: ${cause}`;
      for (const next of needed.needs ?? []) needs.add(next);
    }
    return undefined;
  }

  /** The next observation ends the interruption of each service that it finds up. */
  #presumeInterrupted(since: number): void {
    for (const { name, parts, firstUp, deletedAt, outages } of this.#entries.values()) {
      if (parts !== undefined || firstUp === undefined || deletedAt !== undefined || this.#interruptions.has(name))
        continue;
      const last = outages.at(-1);
      this.#interruptions.set(name, last !== undefined && last.to === undefined ? last.from : since);
    }
  }

  #forget({ name }: Entry): void {
    this.#entries.delete(name);
    this.#loops.delete(name);
    this.#revision += 1;
  }

  #begin(
    { outages }: Entry,
    from: number,
    cause: string,
    kind: Pick<RecordedOutage, 'isUnreachable' | 'isUnplanned'> = {},
  ): void {
    const last = outages.at(-1);
    if (last !== undefined && last.to === undefined) return;
    outages.push({
      from: Math.max(Math.round(from), last?.to ?? 0),
      cause: cause.slice(0, causeLengthMax).toWellFormed(),
      ...kind,
    });
    this.#revision += 1;
  }

  #end(entry: Entry, at: number): void {
    const last = entry.outages.at(-1);
    const isOpen = last !== undefined && last.to === undefined;
    if (isOpen) entry.outages.splice(-1, 1, { ...last, to: Math.max(last.from, at) });
    if (isOpen || entry.firstUp === undefined) this.#revision += 1;
    entry.firstUp ??= at;
  }

  /** The crashes that led up to a crash loop become part of its outage. */
  #joinCrashes({ outages }: Entry): void {
    const runBefore = (index: number): number => (outages[index]?.from ?? 0) - (outages[index - 1]?.to ?? -Infinity);
    let index = outages.length - 1;
    const limit = Math.min(loopRunMaxMs, Math.max(shortRunMs, 1.5 * runBefore(index)));
    const cause = outages[index]?.cause ?? '';
    while (runBefore(index) <= limit) index -= 1;
    outages.splice(index, Infinity, { from: outages[index]?.from ?? 0, cause, isUnplanned: true });
    this.#revision += 1;
  }
}

const labelOf = ({ name }: { readonly name: string }): string => serviceOfEntry(name) ?? name;

const isStart = ({ event, fields: { operation } }: EventRow): boolean =>
  event === 'operation.done' && (operation === 'start' || operation === 'promote');

/** Keeps the downtime and the number of outages, but not their exact times. */
const dailyTotals = (outages: readonly RecordedOutage[]): readonly RecordedOutage[] =>
  [...Map.groupBy(outages, ({ from }) => Math.floor(from / dayMs)).values()].map((day) => {
    const [first] = day as [RecordedOutage];
    const downMs = day.reduce((sum, { from, to = from }) => sum + to - from, 0);
    return day.length === 1 ? first : { ...first, to: first.from + downMs, count: outageCount(day) };
  });
