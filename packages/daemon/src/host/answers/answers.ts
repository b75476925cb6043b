/** Asks the answering process, one question after the other. It starts with the first, and ends when nobody has asked for a while. */
import { type ChildProcess, fork } from 'node:child_process';
import { setPriority } from 'node:os';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { AnswerTo, Question, QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { StoryAnswerTo, StoryQuestion } from '@systole/diagnostics/questions/answer-story';
import type { Cib } from '@systole/cib';
import type { AgentPlaces } from '@systole/ra';
import { endProtection } from '@systole/linux/processes/memory-killer';
import type { AnswerMessage, PackedStory, QuestionMessage, StoryNow } from './messages.ts';

const program = new URL('./answers-process.ts', import.meta.url);

const memoryMaxMb = 768;
const answerMs = 10_000;
const waitingMax = 8;
const idleMs = 5 * 60_000;
/** Handing over a large CIB holds the daemon's main thread: that may take a tenth of the time. */
const handOverShare = 10;
/** Services come first. */
const nice = 10;

/** Whatever is asked, without its number. */
type Unnumbered<Message> = Message extends unknown ? Omit<Message, 'id'> : never;

export class Answers {
  readonly #places: AgentPlaces;
  #child: ChildProcess | undefined;
  /** What the process has. */
  #cib: Cib | undefined;
  #told: PackedStory | undefined;
  #next = 1;
  #restUntil = 0;
  #waiting = 0;
  #turn: Promise<unknown> = Promise.resolve();
  #idle: NodeJS.Timeout | undefined;

  constructor(places: AgentPlaces) {
    this.#places = places;
  }

  /** `shell`: the command that answers the same without a limit. */
  async ask<Asked extends Question>(
    question: Asked,
    cib: Cib,
    present: Present,
    shell: string,
  ): Promise<QuestionOutcome<AnswerTo<Asked>>> {
    const outcome = await this.#inTurn(() => {
      const message = { question, present, ...(cib === this.#cib ? {} : { cib }) };
      this.#cib = cib;
      return message;
    }, shell);
    return outcome as QuestionOutcome<AnswerTo<Asked>>;
  }

  /** `told`: the same object as long as the members were not asked again. */
  async askStory<Asked extends StoryQuestion>(
    story: Asked,
    told: PackedStory,
    now: StoryNow,
    shell: string,
  ): Promise<QuestionOutcome<StoryAnswerTo<Asked>>> {
    const outcome = await this.#inTurn(() => {
      const message = { story, ...now, ...(told === this.#told ? {} : { told }) };
      this.#told = told;
      return message;
    }, shell);
    return outcome as QuestionOutcome<StoryAnswerTo<Asked>>;
  }

  /** `prepare` is called when the process is free: what it has then need not be sent. */
  async #inTurn(prepare: () => Unnumbered<QuestionMessage>, shell: string): Promise<QuestionOutcome> {
    if (this.#waiting > waitingMax) {
      const message = 'others are asking already; again in a moment';
      return { ok: false, code: 'tooMany', message, details: { retryMs: 1000 } };
    }
    this.#waiting += 1;
    const answered = this.#turn.then(async () => {
      const restMs = this.#restUntil - performance.now();
      if (restMs > 0) await sleep(restMs);
      return await this.#askNow(prepare, shell);
    });
    this.#turn = answered.catch(() => undefined);
    try {
      return await answered;
    } finally {
      this.#waiting -= 1;
    }
  }

  close(): void {
    clearTimeout(this.#idle);
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
    this.#cib = undefined;
    this.#told = undefined;
  }

  #askNow(prepare: () => Unnumbered<QuestionMessage>, shell: string): Promise<QuestionOutcome> {
    clearTimeout(this.#idle);
    const child = (this.#child ??= this.#start());
    const id = this.#next++;
    const message: QuestionMessage = { id, ...prepare() };
    return new Promise((resolve) => {
      const end = (outcome: QuestionOutcome): void => {
        clearTimeout(late);
        child.off('message', heard);
        child.off('exit', died);
        this.#idle = setTimeout(() => this.close(), idleMs).unref();
        resolve(outcome);
      };
      const giveUp = (): void => {
        this.close();
        end({ ok: false, code: 'timedOut', message: `this is too much for a page; on a node: ${shell}` });
      };
      const heard = (answer: unknown): void => {
        const { id: of, outcome } = answer as AnswerMessage;
        if (of === id) end(outcome);
      };
      const died = (): void => giveUp();
      const late = setTimeout(giveUp, answerMs);
      child.on('message', heard);
      child.once('exit', died);
      const begin = process.threadCpuUsage();
      child.send(message, (error) => {
        if (error !== null) giveUp();
      });
      const { user, system } = process.threadCpuUsage(begin);
      this.#restUntil = performance.now() + (handOverShare * (user + system)) / 1000;
    });
  }

  #start(): ChildProcess {
    const child = fork(fileURLToPath(program), [JSON.stringify(this.#places)], {
      execArgv: [`--max-old-space-size=${memoryMaxMb}`],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    child.once('exit', () => {
      if (this.#child === child) this.close();
    });
    child.once('error', () => undefined); // told by its end
    if (child.pid !== undefined) {
      endProtection(child.pid);
      setPriority(child.pid, nice);
    }
    return child;
  }
}
