/**
 * Sends queries to `answers-process`, one at a time. The process starts with the first query and exits after an idle
 * period.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { setPriority } from 'node:os';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { AnswerTo, Question, QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { TimelineAnswerTo, TimelineQuestion } from '@systole/diagnostics/questions/answer-timeline-question';
import type { Cib } from '@systole/cib';
import type { PlanningResult } from '@systole/compat/call/command-context';
import type { PlanningJob } from '@systole/compat/call/planning';
import type { AgentPlaces } from '@systole/ra';
import { endProtection } from '@systole/linux/processes/oom-protection';
import type { AnswerMessage, PackedHistory, QuestionMessage, HistoryContext } from './messages.ts';
import type { PlanningProgress, PlanningStep } from './planning-sessions.ts';
import type { Trial, TrialResult } from './request-trial.ts';

const program = new URL('./answers-process.ts', import.meta.url);

const memoryMaxMb = 768;
const answerMs = 10_000;
/** Scripts and agents rely on Pacemaker's tools and on `service` commands, so those get as long as a decision of the DC. */
const toolMs = 30_000;
const waitingMax = 8;
/** The process uses about 50 MB. It stays for an operator's next query, but not after the daemon's own analyses. */
const operatorIdleMs = 5 * 60_000;
const backgroundIdleMs = 2000;
/** Sending a large CIB blocks the daemon's main thread, so it is limited to 1/10 of the time. */
const handOverShare = 10;
/** Queries yield to the services. Tools, plans and trials do not, because a caller that waits for one would time out on a busy node. */
const nice = { query: 10, tool: 0 };

/** A message without its id. */
type Unnumbered<Message> = Message extends unknown ? Omit<Message, 'id'> : never;

export class Answers {
  readonly #places: AgentPlaces;
  #child: ChildProcess | undefined;
  /** The CIB that the process has cached. */
  #cib: Cib | undefined;
  #history: PackedHistory | undefined;
  #next = 1;
  #throttledUntil = 0;
  #waiting = 0;
  #turn: Promise<unknown> = Promise.resolve();
  #idle: NodeJS.Timeout | undefined;
  #neededUntil = 0;

  constructor(places: AgentPlaces) {
    this.#places = places;
  }

  /**
   * `shell` is the equivalent shell command, which has no time limit. It is suggested if the query times out, and is empty
   * for the daemon's own queries.
   */
  async ask<Query extends Question>(
    question: Query,
    cib: Cib,
    present: Present,
    shell: string,
  ): Promise<QuestionOutcome<AnswerTo<Query>>> {
    const outcome = await this.#inTurn(() => ({ question, present, ...this.#unlessCached(cib) }), shell);
    return outcome as QuestionOutcome<AnswerTo<Query>>;
  }

  /** Measures the cost of a large request. */
  async tryRequest(trial: Trial, cib: Cib): Promise<QuestionOutcome<TrialResult>> {
    return (await this.#inTurn(() => ({ trial, ...this.#unlessCached(cib) }), '')) as QuestionOutcome<TrialResult>;
  }

  /** Advances the planning of `service` commands. The first step needs the CIB. The sessions have their own limit, so no step is refused. */
  async plan(planning: PlanningStep, cib?: Cib): Promise<QuestionOutcome<PlanningProgress>> {
    const outcome = await this.#enqueue(() => ({ planning, ...(cib && this.#unlessCached(cib)) }), 'service');
    if (outcome.ok || outcome.code !== 'timedOut') return outcome as QuestionOutcome<PlanningProgress>;
    return { ok: false, code: 'failed', message: 'planning exceeded its time or memory limit; nothing was changed' };
  }

  #unlessCached(cib: Cib): { readonly cib?: Cib } {
    const isCached = cib === this.#cib;
    this.#cib = cib;
    return isCached ? {} : { cib };
  }

  /** Pass the same history object until the members are queried again, so that it is sent only once. */
  async askHistory<Query extends TimelineQuestion>(
    timeline: Query,
    history: PackedHistory,
    now: HistoryContext,
    shell: string,
  ): Promise<QuestionOutcome<TimelineAnswerTo<Query>>> {
    const outcome = await this.#inTurn(() => {
      const message = { timeline, ...now, ...(history === this.#history ? {} : { history }) };
      this.#history = history;
      return message;
    }, shell);
    return outcome as QuestionOutcome<TimelineAnswerTo<Query>>;
  }

  /** Runs the policy engine for one of Pacemaker's tools. */
  async askTool<Job extends PlanningJob>(job: Job): Promise<QuestionOutcome<PlanningResult<Job>>> {
    const outcome = (await this.#inTurn(() => ({ job }), '')) as QuestionOutcome<PlanningResult<Job>>;
    if (outcome.ok || outcome.code !== 'timedOut') return outcome;
    const message =
      'the policy engine exceeded its time or memory limit; "systole simulate --live" and "systole explain" have none';
    return { ...outcome, message };
  }

  /**
   * Queues a query. `prepare` is called when the process is free, so that it can omit what the process has cached by
   * then.
   */
  async #inTurn(prepare: () => Unnumbered<QuestionMessage>, shell: string): Promise<QuestionOutcome> {
    if (this.#waiting > waitingMax) {
      const message = 'too many queries are waiting; try again in a moment';
      return { ok: false, code: 'tooMany', message, details: { retryMs: 1000 } };
    }
    return await this.#enqueue(prepare, shell);
  }

  async #enqueue(prepare: () => Unnumbered<QuestionMessage>, shell: string): Promise<QuestionOutcome> {
    this.#waiting += 1;
    const answered = this.#turn.then(async () => {
      clearTimeout(this.#idle);
      const waitMs = this.#throttledUntil - performance.now();
      if (waitMs > 0) await sleep(waitMs);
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
    this.#history = undefined;
  }

  #askNow(prepare: () => Unnumbered<QuestionMessage>, shell: string): Promise<QuestionOutcome> {
    let child: ChildProcess;
    try {
      child = this.#child ??= this.#start();
    } catch (error) {
      const message = `cannot start the query process: ${(error as Error).message}`;
      return Promise.resolve({ ok: false, code: 'unavailable', message });
    }
    const id = this.#next++;
    const message: QuestionMessage = { id, ...prepare() };
    const isTool = 'job' in message || 'planning' in message;
    prioritize(child, isTool || 'trial' in message ? nice.tool : nice.query);
    return new Promise((resolve) => {
      const end = (outcome: QuestionOutcome): void => {
        clearTimeout(late);
        child.off('message', newer);
        child.off('exit', giveUp);
        if (shell !== '') this.#neededUntil = performance.now() + operatorIdleMs;
        const idleMs = Math.max(backgroundIdleMs, this.#neededUntil - performance.now());
        this.#idle = setTimeout(() => this.close(), idleMs).unref();
        resolve(outcome);
      };
      const giveUp = (): void => {
        this.close();
        end({
          ok: false,
          code: 'timedOut',
          message: `this query is too expensive for the console; run it on a node: ${shell}`,
        });
      };
      const newer = (answer: unknown): void => {
        const { id: of, outcome } = answer as AnswerMessage;
        if (of === id) end(outcome);
      };
      const late = setTimeout(giveUp, isTool ? toolMs : answerMs);
      child.on('message', newer);
      child.once('exit', giveUp);
      const begin = process.threadCpuUsage();
      child.send(message, (error) => {
        if (error !== null) giveUp();
      });
      const { user, system } = process.threadCpuUsage(begin);
      this.#throttledUntil = performance.now() + (handOverShare * (user + system)) / 1000;
    });
  }

  /** @throws if the process cannot be created, for example because the node is out of memory. */
  #start(): ChildProcess {
    const child = fork(fileURLToPath(program), [JSON.stringify(this.#places)], {
      execArgv: [`--max-old-space-size=${memoryMaxMb}`, '--'],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    child.once('exit', () => {
      if (this.#child === child) this.close();
    });
    child.once('error', () => undefined); // handled when the process exits
    if (child.pid === undefined) throw new Error('the node may have too many processes or open files');
    endProtection(child.pid);
    return child;
  }
}

function prioritize({ pid }: ChildProcess, priority: number): void {
  try {
    if (pid !== undefined) setPriority(pid, priority);
  } catch {
    // The process has exited, which fails the query, or an unprivileged daemon may not raise its priority again.
  }
}
