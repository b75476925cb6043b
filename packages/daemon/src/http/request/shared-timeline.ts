/** The history of all members, fetched once for all clients and extended with this node's newer events. */
import type { QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { StoryAnswerTo, StoryQuestion } from '@systole/diagnostics/questions/answer-story';
import type { EventRow } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { PackedStory } from '../../host/answers/messages.ts';
import type { Backend } from './backend.ts';

/** How long the members' replies are cached. */
const keptMs = 10_000;

interface Asked {
  readonly at: number;
  /** The number of this node's last event before the members were queried. */
  readonly number: number;
  readonly told: Promise<PackedStory>;
  /** Cached results, shared by identical queries until a new event occurs. */
  readonly answers: Map<string, Promise<QuestionOutcome>>;
}

export class SharedTimeline {
  readonly #backend: Backend;
  #asked: Asked | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** @throws SystoleError if the members cannot be queried or the query is too expensive. */
  async answer<Question extends StoryQuestion>(question: Question, shell: string): Promise<StoryAnswerTo<Question>> {
    const asked = this.#gather();
    const told = await asked.told;
    const heard = this.#backend.events.from(asked.number + 1).filter(({ level }) => level !== 'debug');
    const key = JSON.stringify([question, heard.at(-1)?.number]);
    const known = asked.answers.get(key);
    if (known !== undefined) return valueOf(await known);
    const answer = this.#answerAnew(question, told, heard, shell);
    asked.answers.set(key, answer);
    const forget = (): boolean => asked.answers.delete(key);
    answer.then(({ ok }) => ok || forget(), forget);
    return valueOf(await answer);
  }

  async #answerAnew(
    question: StoryQuestion,
    told: PackedStory,
    heard: readonly EventRow[],
    shell: string,
  ): Promise<QuestionOutcome> {
    const { answers, node, status, wall } = this.#backend;
    const resources = [...new Set((await status.current()).resources.map(({ id }) => id))];
    return await answers.askStory(question, told, { self: node.self, heard, now: wall(), resources }, shell);
  }

  #gather(): Asked {
    const now = this.#backend.now();
    if (this.#asked === undefined || now - this.#asked.at > keptMs) {
      const number = this.#backend.events.from(0).at(-1)?.number ?? 0;
      const asked: Asked = { at: now, number, told: this.#ask(), answers: new Map() };
      this.#asked = asked;
      // Do not cache a failure.
      asked.told.catch(() => {
        if (this.#asked === asked) this.#asked = undefined;
      });
    }
    return this.#asked;
  }

  async #ask(): Promise<PackedStory> {
    const answer = await this.#backend.request({ type: 'gather', question: { what: 'events', since: 0 } });
    if (answer.ok) return answer.value as PackedStory;
    throw new SystoleError(answer.code, answer.message);
  }
}

function valueOf<Value>(outcome: QuestionOutcome): Value {
  if (outcome.ok) return outcome.value as Value;
  throw new SystoleError(outcome.code, outcome.message, outcome.details);
}
