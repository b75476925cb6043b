/**
 * Runs the policy engine in its own thread, because a large configuration takes hundreds of milliseconds. One request
 * runs at a time, and a newer request replaces one that is still waiting.
 *
 * On a node that is not the DC, the first request would come in the middle of a failover and run cold code, taking
 * about 80 ms instead of 10. The engine is therefore run on simulated node failures beforehand, and the results are
 * discarded (`warm`).
 *
 * Each decision has a deadline. A thread that exceeds it is replaced, and the decision counts as failed.
 *
 * While it has nothing to decide, the thread also makes the predictions of a small cluster. One that is slow, or that would
 * delay a decision, is abandoned by replacing the thread.
 *
 * Since the thread already has every input, it also stores those that led to a transition (`policy-inputs.ts`).
 */
import { allPrimitives, type Cib } from '@systole/cib';
import type { KeepInput } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Predicted, Prediction } from '@systole/diagnostics/decision/prediction';
import type { Epoch } from '@systole/kernel';
import { Worker } from 'node:worker_threads';
import { deltaOf } from './delta.ts';
import {
  type InputNotStored,
  type PolicyAnswer,
  type PolicyOutput,
  type PolicySetup,
  type PredictionAnswer,
  type PredictionRequest,
  type Question,
  type SentQuestion,
  warming,
} from './policy-protocol.ts';
import { allowPolicyHeap, policyHeap } from '../runtime/settings.ts';

/** Far more than the largest supported cluster needs. */
const decisionDeadlineMs = 30_000;
/** The deadline doubles, up to this factor, each time the same configuration misses it: the node may only be very slow. */
const deadlineFactorMax = 4;
/** The deadline is counted in steps, so that a pause of the whole daemon uses up only one. */
const deadlineSteps = 30;

/** Primitives times nodes. A larger prediction takes too long for this thread, and would enlarge its heap. */
const predictionSizeMax = 300;
/** How long a prediction may take, and how long it may delay a decision. The latter is about the cost of a new thread. */
const predictionLimitsMs = { alone: 2000, beforeDecision: 100 };
/** After a prediction has exceeded its own limit, the thread makes no other for this long. */
const predictionPauseMs = 300_000;

interface PendingPrediction {
  readonly request: PredictionRequest;
  readonly resolve: (value: PredictionAnswer['value']) => void;
}

interface PolicyParts {
  readonly answered: (answer: PolicyAnswer) => void;
  readonly notStored: (notStored: InputNotStored) => void;
  readonly setup: PolicySetup;
  /** The thread's entry point. */
  readonly program?: URL;
  readonly deadlineMs?: number;
  readonly predictionLimitsMs?: typeof predictionLimitsMs;
}

export class Policy {
  readonly #parts: PolicyParts;
  /** Undefined after a crash, until the next request. */
  #worker: Worker | undefined;
  /** The CIB of which the thread has a copy. */
  #sent: Cib | undefined;
  #asked: Question | undefined;
  #waiting: Question | undefined;
  #deadline: NodeJS.Timeout | undefined;
  /** The configuration that last missed its deadline, and the factor for its next attempt. */
  #slow: { readonly configuration: Cib['configuration']; readonly factor: number } | undefined;
  readonly #predictions: PendingPrediction[] = [];
  /** The prediction in progress, and the timers that abandon it. */
  #predicting: (PendingPrediction & { readonly timers: NodeJS.Timeout[] }) | undefined;
  #pausedUntil = 0;

  constructor(parts: PolicyParts) {
    this.#parts = parts;
    this.#worker = this.#start();
  }

  ask(question: Question): void {
    if (this.#asked !== undefined || this.#predicting !== undefined) {
      this.#waiting = question;
      this.#predicting?.timers.push(setTimeout(() => this.#abandonPrediction(), this.#limitsMs.beforeDecision));
      return;
    }
    this.#asked = question;
    this.#worker ??= this.#start();
    const { cib, ...rest } = question;
    this.#worker.postMessage({ ...rest, delta: deltaOf(this.#sent, cib) } satisfies SentQuestion);
    this.#sent = cib;
    this.#watchDeadline(cib);
  }

  /** Warms the engine up on this CIB, unless it is busy. */
  warm(cib: Cib, at: Epoch): void {
    if (this.#isIdle) this.ask({ type: 'ask', scheduleId: warming, cib, at });
  }

  /** Resolves to undefined if the prediction must be made elsewhere. */
  predict<Query extends Prediction>(query: Query, cib: Cib, present: Present): Promise<Predicted<Query> | undefined> {
    if (cib.status.nodes.length * allPrimitives(cib.configuration.resources).length > predictionSizeMax)
      return Promise.resolve(undefined);
    const { promise, resolve } = Promise.withResolvers<PredictionAnswer['value']>();
    this.#predictions.push({ request: { type: 'predict', query, cib, present }, resolve });
    this.#continue();
    return promise as Promise<Predicted<Query> | undefined>;
  }

  /** Stores the input of the last request, whose transition is being executed. Nothing waits for the write. */
  keep(keep: KeepInput): void {
    if (this.#worker !== undefined) this.#worker.postMessage(keep);
    else
      this.#parts.notStored({
        type: 'notStored',
        transitionId: keep.transitionId,
        problem: 'the policy engine thread has died',
      });
  }

  async close(): Promise<void> {
    clearInterval(this.#deadline);
    this.#pausedUntil = Infinity;
    for (const timer of this.#predicting?.timers ?? []) clearTimeout(timer);
    this.#worker?.removeAllListeners();
    await this.#worker?.terminate();
  }

  #start(): Worker {
    const { program = new URL('./policy-worker.ts', import.meta.url), setup, notStored } = this.#parts;
    allowPolicyHeap();
    const worker = new Worker(program, { name: 'policy', resourceLimits: policyHeap, workerData: setup });
    worker.on('message', (output: PolicyOutput) => {
      if (output.type === 'answer') this.#take(output);
      else if (output.type === 'predicted') this.#endPrediction(output.value);
      else notStored(output);
    });
    // A crash of the engine fails one request, not the node. The thread is restarted only by the next request: if it
    // cannot start at all, restarting immediately would spin forever.
    worker.on('error', (error) => {
      if (worker === this.#worker) this.#lose(String(error));
    });
    return worker;
  }

  #watchDeadline({ configuration }: Cib): void {
    const factor = this.#slow?.configuration === configuration ? this.#slow.factor : 1;
    const deadlineMs = factor * (this.#parts.deadlineMs ?? decisionDeadlineMs);
    let steps = 0;
    this.#deadline = setInterval(() => {
      if (++steps < deadlineSteps) return;
      this.#slow = { configuration, factor: Math.min(2 * factor, deadlineFactorMax) };
      void this.#worker?.removeAllListeners('message').terminate();
      this.#lose(`no decision within ${deadlineMs / 1000} s, so its thread was replaced`);
    }, deadlineMs / deadlineSteps).unref();
  }

  /** Handles the loss of the thread, and fails the request in progress. */
  #lose(message: string): void {
    this.#worker = undefined;
    this.#sent = undefined;
    const scheduleId = this.#asked?.scheduleId;
    if (scheduleId !== undefined) this.#take({ type: 'answer', scheduleId, outcome: { type: 'failed', message } });
    else this.#endPrediction(undefined);
  }

  #take(answer: PolicyAnswer): void {
    clearInterval(this.#deadline);
    this.#asked = undefined;
    this.#continue();
    if (answer.scheduleId !== warming) this.#parts.answered(answer);
  }

  get #isIdle(): boolean {
    return this.#asked === undefined && this.#predicting === undefined;
  }

  get #limitsMs(): typeof predictionLimitsMs {
    return this.#parts.predictionLimitsMs ?? predictionLimitsMs;
  }

  /** Starts the next request if the thread is free. Decisions come first. */
  #continue(): void {
    if (!this.#isIdle) return;
    const question = this.#waiting;
    this.#waiting = undefined;
    if (question !== undefined) return this.ask(question);
    if (this.#worker === undefined || performance.now() < this.#pausedUntil)
      for (const { resolve } of this.#predictions.splice(0)) resolve(undefined);
    const next = this.#predictions.shift();
    if (next === undefined) return;
    const tooSlow = (): void => {
      this.#pausedUntil = performance.now() + predictionPauseMs;
      this.#abandonPrediction();
    };
    this.#predicting = { ...next, timers: [setTimeout(tooSlow, this.#limitsMs.alone)] };
    this.#worker?.postMessage(next.request);
  }

  /** The new thread starts immediately, so that it is ready for the next decision. */
  #abandonPrediction(): void {
    void this.#worker?.removeAllListeners('message').terminate();
    this.#worker = this.#start();
    this.#sent = undefined;
    this.#endPrediction(undefined);
  }

  #endPrediction(value: PredictionAnswer['value']): void {
    for (const timer of this.#predicting?.timers ?? []) clearTimeout(timer);
    this.#predicting?.resolve(value);
    this.#predicting = undefined;
    this.#continue();
  }
}
