/**
 * Tracks when nodes departed, resources stopped and quorum was lost. Updated with each event, so that the status need
 * not search the event log.
 */
import { resourceIdOf } from '@systole/cib';
import { forcedStopOf } from '@systole/diagnostics/outcome/killed-programs';
import { silenceOf } from '@systole/diagnostics/history/logged-outages';
import type { Departure, FindingFacts } from '@systole/diagnostics/findings/facts';
import { byDevices, confirmedManually, declaredDown, defined, isOnlyByWatchdog } from '@systole/kernel';
import type { EventRow, FailureRow, ForcedStop } from '@systole/api';

/** Maximum number of resources tracked. The least recently updated are evicted. */
const resourcesMax = 10_000;
/** Outputs are up to 4 kB each and travel with every status, so only those of the most recent failures are kept. */
const outputsMax = 50;
/** Forced stops travel with every status too. A command needs only those that it has caused. */
const forcedStopsMax = 20;
/** The time of a failure comes from the failing node's clock, and the time of its event from this node's. */
const clockSkewMaxMs = 60_000;
/** A node that is fenced for a failed stop disappears within this time. */
const selfFencingMaxMs = 120_000;

export interface EventSource {
  /** The events from that number on, oldest first. */
  readonly from: (since: number) => readonly EventRow[];
  readonly listen: (listener: (row: EventRow) => void) => () => void;
  /** What a failed operation has printed. */
  readonly outputOf: (row: EventRow) => unknown;
}

interface RecordedFailure {
  readonly at: number;
  readonly output: string | undefined;
  readonly outcome: Pick<FailureRow, 'reason' | 'result'>;
}

const word = (value: unknown): string => (typeof value === 'string' ? value : '');

export class ChangeTimes {
  readonly #departures = new Map<string, Departure>();
  /** Undefined once the resource has started again. A power cut stops it without an event. */
  readonly #endings = new Map<string, number | undefined>();
  /** By `outputKey`; the most recent failure is last. */
  readonly #outputs = new Map<string, RecordedFailure>();
  readonly #restarted = new Set<string>();
  readonly #recovered = new Set<string>();
  readonly #failedStops = new Map<string, EventRow>();
  #quorumLostAt: number | undefined;
  #forcedStops: readonly ForcedStop[] = [];

  readonly #events: EventSource;

  constructor(events: EventSource) {
    this.#events = events;
    for (const row of events.from(0)) this.#handle(row);
    events.listen((row) => this.#handle(row));
  }

  get facts(): Pick<
    FindingFacts,
    'departures' | 'endings' | 'outputOf' | 'resultOf' | 'restarted' | 'recovered' | 'quorumLostAt'
  > {
    return {
      departures: this.#departures,
      endings: this.#endings,
      outputOf: (failure) => this.#recorded(failure)?.output,
      resultOf: (failure) => this.#recorded(failure)?.outcome,
      restarted: this.#restarted,
      recovered: this.#recovered,
      ...defined({ quorumLostAt: this.#quorumLostAt }),
    };
  }

  get forcedStops(): readonly ForcedStop[] {
    return this.#forcedStops;
  }

  #recorded(failure: FailureRow): RecordedFailure | undefined {
    const recorded = this.#outputs.get(outputKey(failure));
    // This node may have been down during a later failure.
    if (recorded === undefined || recorded.at <= failure.last * 1000 - clockSkewMaxMs) return undefined;
    return recorded;
  }

  #handle(row: EventRow): void {
    const { event, at, fields } = row;
    const node = word(fields['node']);
    switch (event) {
      case 'node.lost': {
        const stop = this.#failedStops.get(node);
        this.#departures.set(node, {
          at: at - silenceOf(row),
          text: 'it was lost without shutting down',
          isLost: true,
          ...(stop !== undefined && at - stop.at < selfFencingMaxMs && { failedStop: stop.text }),
        });
        break;
      }
      case 'node.left':
        this.#departures.set(node, { at, text: 'it shut down gracefully', isGraceful: true });
        break;
      case 'node.fenced': {
        const since = this.#departures.get(node)?.at ?? at;
        const devices = Array.isArray(fields['devices']) ? fields['devices'].map(String) : [];
        const what = isOnlyByWatchdog(devices) ? declaredDown : `fenced${byDevices(devices)}`;
        this.#departures.set(node, {
          at: since,
          text: devices.includes(confirmedManually) ? 'an operator confirmed that it is down' : `it was ${what}`,
        });
        break;
      }
      case 'node.joined':
        this.#departures.delete(node);
        this.#failedStops.delete(node);
        break;
      case 'quorum.lost':
        this.#quorumLostAt ??= at;
        break;
      case 'daemon.started':
      case 'quorum.held':
        this.#quorumLostAt = undefined;
        break;
      case 'cluster.settled':
        for (const name of this.#restarted) this.#recovered.add(name);
        break;
      case 'resource.failed':
        this.#forgetRecovery(resourceIdOf(word(fields['resource'])));
        if (fields['operation'] === 'stop') this.#failedStops.set(node, row);
        this.#recordOutput(row);
        this.#ended(fields, at);
        break;
      case 'resource.killed':
        this.#forcedStops = [...this.#forcedStops, forcedStopOf(row)].slice(-forcedStopsMax);
        this.#ended(fields, at);
        break;
      case 'operation.done':
        if (fields['operation'] === 'stop') this.#ended(fields, at);
        if (fields['operation'] === 'start') this.#started(resourceIdOf(word(fields['resource'])));
        break;
      default:
    }
  }

  #started(name: string): void {
    if (!this.#endings.has(name)) return;
    this.#endings.set(name, undefined);
    this.#restarted.add(name);
  }

  #forgetRecovery(name: string): void {
    this.#restarted.delete(name);
    this.#recovered.delete(name);
  }

  #ended({ resource }: EventRow['fields'], at: number): void {
    const name = resourceIdOf(word(resource));
    this.#endings.delete(name);
    this.#endings.set(name, at);
    const [oldest] = this.#endings.keys();
    if (this.#endings.size <= resourcesMax || oldest === undefined) return;
    this.#endings.delete(oldest);
    this.#forgetRecovery(oldest);
  }

  #recordOutput(row: EventRow): void {
    const { at, fields } = row;
    const key = outputKey(fields);
    this.#outputs.delete(key);
    const [output, reason, exitReason] = [this.#events.outputOf(row), fields['reason'], fields['exitReason']].map(
      (value) => word(value) || undefined,
    );
    const result = {
      exitCode: Number(fields['exitCode']),
      status: Number(fields['status']),
      ...defined({ exitReason }),
    };
    this.#outputs.set(key, { at, output, outcome: reason === undefined ? {} : { reason, result } });
    const [oldest] = this.#outputs.keys();
    if (this.#outputs.size > outputsMax && oldest !== undefined) this.#outputs.delete(oldest);
  }
}

const outputKey = ({
  resource,
  node,
  operation,
}: Partial<Record<'resource' | 'node' | 'operation', unknown>>): string =>
  `${resourceIdOf(word(resource))} ${word(node)} ${word(operation)}`;
