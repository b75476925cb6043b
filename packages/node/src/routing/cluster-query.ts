/**
 * Queries to all members, used for merged timelines and support reports.
 *
 * The query is an ordered message. Each member's host collects its local data, and the reply returns the same way,
 * addressed to the node that asked. Members that do not reply in time are listed as missing. No decision depends on the
 * replies, so one that is late, lost or too large only leaves a gap in a report.
 */
import {
  checkRequest,
  type ConsoleNotice,
  logLinesMax,
  type ReplicationLoginRequest,
  type ServiceReloadRequest,
  type ServiceSurveyRequest,
  type TakeoverRequest,
  type VersionPartRequest,
} from '@systole/api';
import type { Answer } from '@systole/crm';
import type { ClusterQuery, Collect } from '../context/contract.ts';
import type { Envelope } from './submissions.ts';

/** Validates a query. Returns undefined if it is malformed or comes from a release with queries that this one lacks. */
export function readClusterQuery(question: unknown): ClusterQuery | undefined {
  const { what, since, topic, transition, orders, notice, node, server, port, resource, lines, request, isOnlyChecks } =
    (question ?? {}) as Partial<Record<string, unknown>>;
  if (what === 'input')
    return typeof transition === 'string' && /^tr_[\w-]{1,64}$/.test(transition) ? { what, transition } : undefined;
  if (what === 'likeness' || what === 'directors' || what === 'standby' || what === 'probes') return { what };
  if (what === 'remote') {
    const isSound = typeof node === 'string' && typeof server === 'string' && Number.isInteger(Number(port));
    return isSound ? { what, node, server, port: Number(port) } : undefined;
  }
  if (what === 'logs') {
    const count = Number(lines);
    const isSound = typeof resource === 'string' && Number.isInteger(count) && count >= 1 && count <= logLinesMax;
    return isSound ? { what, resource, lines: count, ...(isOnlyChecks === true && { isOnlyChecks }) } : undefined;
  }
  if (what === 'backupKey') return typeof node === 'string' ? { what, node } : undefined;
  if (what === 'restartCheck') return typeof resource === 'string' ? { what, resource } : undefined;
  if (what === 'takeover') {
    const checked = checkRequest<TakeoverRequest>('takeover', { orders });
    return checked.ok ? { what, orders: checked.value.orders } : undefined;
  }
  if (what === 'service') {
    const checked = checkRequest<ServiceSurveyRequest>('serviceSurvey', request);
    return checked.ok ? { what, request: checked.value } : undefined;
  }
  if (what === 'replicationLogin') {
    const checked = checkRequest<ReplicationLoginRequest>('replicationLogin', request);
    return checked.ok ? { what, request: checked.value } : undefined;
  }
  if (what === 'reload') {
    const checked = checkRequest<ServiceReloadRequest>('serviceReload', request);
    return checked.ok ? { what, request: checked.value } : undefined;
  }
  if (what === 'version') {
    const checked = checkRequest<VersionPartRequest>('versionPart', request);
    return checked.ok ? { what, request: checked.value } : undefined;
  }
  if (what === 'console') {
    const checked = checkRequest<ConsoleNotice>('consoleNotice', notice);
    return checked.ok ? { what, notice: checked.value } : undefined;
  }
  const isKnown = what === 'events' || what === 'files' || what === 'inputs';
  // Without a topic that it knows, a member sends all events.
  const known = (['timeline', 'transitions', 'failovers', 'availability'] as const).find((one) => one === topic);
  return isKnown && typeof since === 'number' ? { what, since, ...(known && { topic: known }) } : undefined;
}

/** A busy machine needs a second or two to read and compress several megabytes. */
export const clusterQueryTimeoutMs = 8000;

/** Maximum number of concurrent queries of one kind. Each may return a megabyte from every member. */
export const openQueriesMax = 4;
/** Queries about a single service have small replies, and the procedures of many services make them concurrently. */
export const openServiceQueriesMax = 128;

const openMaxOf = ({ what }: ClusterQuery): number =>
  what === 'service' || what === 'logs' || what === 'reload' ? openServiceQueriesMax : openQueriesMax;

/** Maximum size of one packed reply. The receiver drops larger ones. */
export const partCharactersMax = 2_000_000;

/** One member's reply. */
export interface Part {
  readonly node: string;
  /** The reply as packed by the member's host. */
  readonly body: string;
}

type Message =
  | { readonly type: 'ask'; readonly id: string; readonly question: ClusterQuery }
  | { readonly type: 'told'; readonly id: string; readonly body: string };

interface Open {
  readonly requestId: string;
  readonly what: ClusterQuery['what'];
  readonly parts: Part[];
  waitsFor: readonly string[];
}

export interface QueryStep {
  readonly messages: readonly Envelope[];
  readonly collect?: Collect;
  readonly answer?: { readonly requestId: string; readonly answer: Answer };
  /** The id of a timer to start. Pass it to `expired` when it fires. */
  readonly timer?: string;
}

const nothing: QueryStep = { messages: [] };
const timerPrefix = 'gathering/';

export class ClusterQueries {
  readonly #self: string;
  readonly #open = new Map<string, Open>();
  #next = 1;

  constructor(self: string) {
    this.#self = self;
  }

  /** Starts a query for a client. `members` are the nodes that are expected to reply. */
  ask(requestId: string, question: ClusterQuery, members: readonly string[]): QueryStep {
    if ([...this.#open.values()].filter(({ what }) => what === question.what).length >= openMaxOf(question)) {
      const message = 'too many cluster-wide queries are in progress; try again in a few seconds';
      return { messages: [], answer: { requestId, answer: { ok: false, code: 'refused', message } } };
    }
    const id = `${this.#self}/${this.#next++}`;
    this.#open.set(id, {
      requestId,
      what: question.what,
      parts: [],
      waitsFor: members.includes(this.#self) ? members : [this.#self],
    });
    // A node that is alone, or not a member yet, answers locally: a message would reach nobody and might wait for a
    // view.
    const isAlone = members.every((name) => name === this.#self);
    return {
      messages: isAlone ? [] : [{ to: 'gathering', message: { type: 'ask', id, question } satisfies Message }],
      ...(isAlone ? { collect: { type: 'collect', id, askedBy: this.#self, question } } : {}),
      timer: `${timerPrefix}${id}`,
    };
  }

  /** Handles an ordered message from a member, including this node's own queries. */
  delivered(from: string, message: unknown): QueryStep {
    const read = readMessage(message);
    if (read === undefined) return nothing;
    if (read.type === 'ask') {
      return { messages: [], collect: { type: 'collect', id: read.id, askedBy: from, question: read.question } };
    }
    return this.#replyReceived(read.id, { node: from, body: read.body });
  }

  /** Sends this machine's reply. */
  collected(id: string, askedBy: string, body: string): QueryStep {
    if (askedBy === this.#self) return this.#replyReceived(id, { node: this.#self, body });
    return { messages: [{ to: 'gathering', node: askedBy, message: { type: 'told', id, body } satisfies Message }] };
  }

  expired(timer: string): QueryStep {
    return this.#close(timer.slice(timerPrefix.length));
  }

  #replyReceived(id: string, part: Part): QueryStep {
    const open = this.#open.get(id);
    if (open === undefined || !open.waitsFor.includes(part.node) || part.body.length > partCharactersMax)
      return nothing;
    open.parts.push(part);
    open.waitsFor = open.waitsFor.filter((name) => name !== part.node);
    return open.waitsFor.length === 0 ? this.#close(id) : nothing;
  }

  #close(id: string): QueryStep {
    const open = this.#open.get(id);
    if (open === undefined) return nothing;
    this.#open.delete(id);
    const { requestId, parts, waitsFor } = open;
    return { messages: [], answer: { requestId, answer: { ok: true, value: { parts, missing: waitsFor } } } };
  }
}

function readMessage(message: unknown): Message | undefined {
  const { type, id, question, body } = (message ?? {}) as Partial<Record<string, unknown>>;
  if (typeof id !== 'string') return undefined;
  if (type === 'told') return typeof body === 'string' ? { type, id, body } : undefined;
  const read = type === 'ask' ? readClusterQuery(question) : undefined;
  return read === undefined ? undefined : { type: 'ask', id, question: read };
}
