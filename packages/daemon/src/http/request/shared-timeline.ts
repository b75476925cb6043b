/** The history of all members, fetched once for all clients and extended with this node's newer events. */
import { isFenceDevice } from '@systole/api/resource-rows';
import type { QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { TimelineAnswerTo, TimelineQuestion } from '@systole/diagnostics/questions/answer-timeline-question';
import type { EventRow } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { PackedHistory } from '../../host/answers/messages.ts';
import type { Backend } from './backend.ts';

/** How long the members' replies are cached. */
const cacheMs = 10_000;

interface Gathering {
  readonly at: number;
  /** The number of this node's last event before the members were queried. */
  readonly number: number;
  readonly history: Promise<PackedHistory>;
  /** Cached results, shared by identical queries until a new event occurs. */
  readonly answers: Map<string, Promise<QuestionOutcome>>;
}

export class SharedTimeline {
  readonly #backend: Backend;
  #gathering: Gathering | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** @throws SystoleError if the members cannot be queried or the query is too expensive. */
  async answer<Question extends TimelineQuestion>(
    question: Question,
    shell: string,
  ): Promise<TimelineAnswerTo<Question>> {
    const gathering = this.#gather();
    const history = await gathering.history;
    const newer = this.#backend.events.from(gathering.number + 1).filter(({ level }) => level !== 'debug');
    const key = JSON.stringify([question, newer.at(-1)?.number]);
    const known = gathering.answers.get(key);
    if (known !== undefined) return valueOf(await known);
    const answer = this.#compute(question, history, newer, shell);
    gathering.answers.set(key, answer);
    const forget = (): boolean => gathering.answers.delete(key);
    answer.then(({ ok }) => ok || forget(), forget);
    return valueOf(await answer);
  }

  async #compute(
    question: TimelineQuestion,
    history: PackedHistory,
    newer: readonly EventRow[],
    shell: string,
  ): Promise<QuestionOutcome> {
    const { answers, node, status, wall } = this.#backend;
    // A stopped fence device is no outage.
    const services = (await status.current()).resources.filter((row) => !isFenceDevice(row));
    const resources = [...new Set(services.map(({ id }) => id))];
    return await answers.askHistory(question, history, { self: node.self, newer, now: wall(), resources }, shell);
  }

  #gather(): Gathering {
    const now = this.#backend.now();
    if (this.#gathering === undefined || now - this.#gathering.at > cacheMs || this.#hasNewMember(this.#gathering)) {
      const number = this.#backend.events.from(0).at(-1)?.number ?? 0;
      const gathering: Gathering = { at: now, number, history: this.#ask(), answers: new Map() };
      this.#gathering = gathering;
      // Do not cache a failure.
      gathering.history.catch(() => {
        if (this.#gathering === gathering) this.#gathering = undefined;
      });
    }
    return this.#gathering;
  }

  /** A member that has joined since has events that are not in the cache, such as its side of a partition. */
  #hasNewMember({ number }: Gathering): boolean {
    const { events, node } = this.#backend;
    const { members } = node.controller.state;
    return events
      .from(number + 1)
      .some(({ event, fields }) => event === 'node.joined' && members.some(({ name }) => name === fields['node']));
  }

  async #ask(): Promise<PackedHistory> {
    const answer = await this.#backend.request({ type: 'gather', question: { what: 'events', since: 0 } });
    if (answer.ok) return answer.value as PackedHistory;
    throw new SystoleError(answer.code, answer.message);
  }
}

function valueOf<Value>(outcome: QuestionOutcome): Value {
  if (outcome.ok) return outcome.value as Value;
  throw new SystoleError(outcome.code, outcome.message, outcome.details);
}
