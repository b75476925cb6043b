/** The history of all members, decompressed once and shared by all queries. Runs in `answers-process`. */
import { mergeTimelines } from '@systole/diagnostics/history/timeline';
import type { Story } from '@systole/diagnostics/questions/answer-story';
import type { EventRow, Gathered } from '@systole/api';
import type { PackedStory, StoryNow } from './messages.ts';
import { unpackAnswers } from './unpack-answers.ts';

const isTold = ({ level }: EventRow): boolean => level !== 'debug';

export class ToldStory {
  readonly #told: Promise<Gathered>;
  #last: { readonly number: number; readonly rows: Story['rows'] } | undefined;

  constructor(packed: PackedStory) {
    this.#told = unpackAnswers({ ok: true, value: packed }).then((answer) => {
      const { parts, missing } = (answer as { readonly value: Gathered }).value;
      return { parts: parts.map((part) => ({ ...part, events: (part.events ?? []).filter(isTold) })), missing };
    });
  }

  async upTo({ self, heard, now, resources }: StoryNow): Promise<Story> {
    const { parts, missing } = await this.#told;
    const number = heard.at(-1)?.number ?? 0;
    if (this.#last?.number !== number) this.#last = { number, rows: merge(parts, self, heard) };
    return { rows: this.#last.rows, missing, now, resources };
  }
}

const merge = (parts: Gathered['parts'], self: string, heard: readonly EventRow[]): Story['rows'] =>
  mergeTimelines(
    parts.map((part) => {
      if (part.node !== self) return part;
      const { events = [] } = part;
      const known = events.at(-1)?.number ?? 0;
      return { ...part, events: [...events, ...heard.filter((row) => row.number > known && isTold(row))] };
    }),
  );
