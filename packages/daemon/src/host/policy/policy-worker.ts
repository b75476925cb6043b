/** The policy thread. Answers scheduling requests and quick predictions, and stores the inputs of the transitions that are executed. */
import type { StoredInput } from '@systole/api';
import { type Cib, policyInput } from '@systole/cib';
import type { KeepInput } from '@systole/crm';
import { isLost } from '@systole/crm/node-state';
import { predict } from '@systole/diagnostics/decision/stranded-services';
import { schedule, type Transition, transitionDigest } from '@systole/pe';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { collectIfQuick, freeMemory } from '@systole/linux/system/free-memory';
import { withDelta } from './delta.ts';
import { InputStore } from './policy-inputs.ts';
import {
  type PolicyInput,
  type PolicyOutput,
  type PolicySetup,
  type PredictionAnswer,
  type PredictionRequest,
  type Question,
  warming,
} from './policy-protocol.ts';
import { warmUpInput } from './warm-up.ts';

/** Time limit for a warm-up, so that a real request is not delayed. */
const warmingMs = 150;
const warmingRounds = 20;

/** The delay after a warm-up or a prediction. V8 shrinks the young generation only in a collection that follows a quiet period. */
const collectAfterMs = 5000;

/** How long the input of a failover waits to be stored. On a machine with one CPU, that work would delay the first actions. */
const failoverHeadStartMs = 100;

const port = parentPort;
if (port === null) throw new Error('the policy engine must run as a worker thread of the daemon');
const { node, release, timeZone, directory, bounds } = workerData as PolicySetup;
const store = new InputStore(directory, bounds);

/** The last real request, with its transition or error message. */
let last: { readonly question: Question; readonly decided: Transition | string } | undefined;

/** The CIB of the last request, including warm-ups. */
let received: Cib | undefined;

/** Every input waits for this, so that they are stored in order. */
let headStart: Promise<void> | undefined;

const collecting = setTimeout(collectIfQuick, collectAfterMs).unref();

const post = (output: PolicyOutput): void => port.postMessage(output);

port.on('message', (input: PolicyInput) => {
  if (input.type === 'keepInput') {
    void keep(input);
    return;
  }
  if (input.type === 'predict') {
    post({ type: 'predicted', value: predicted(input) });
    collecting.refresh();
    return;
  }
  const { scheduleId, delta, at } = input;
  const cib = (received = withDelta(received, delta) as Cib);
  if (scheduleId === warming) warm(cib, at);
  post({ type: 'answer', scheduleId, outcome: outcomeOf({ type: 'ask', scheduleId, cib, at }) });
});

/** Runs the engine repeatedly, so that V8 has compiled it before the first real request. */
function warm(cib: Question['cib'], at: Question['at']): void {
  freeMemory(); // do this first, because it discards some compiled code
  const begin = performance.now();
  for (let round = 0; round < warmingRounds && performance.now() - begin < warmingMs; round++)
    outcomeOf({ type: 'ask', scheduleId: warming, cib: warmUpInput(cib, round), at });
  collecting.refresh();
}

function predicted({ query, cib, present }: PredictionRequest): PredictionAnswer['value'] {
  try {
    return predict(query, cib, present);
  } catch {
    return undefined; // the query process repeats the prediction, and reports the error
  }
}

function outcomeOf(question: Question): Extract<PolicyOutput, { type: 'answer' }>['outcome'] {
  try {
    const { transition, recheck } = schedule(policyInput(question.cib, 'recorded'), { now: question.at, timeZone });
    if (question.scheduleId !== warming) last = { question, decided: transition };
    const settings = recheck === undefined ? transition.settings : { ...transition.settings, recheckBy: recheck.at };
    return { type: 'transition', transition: { ...transition, settings } };
  } catch (error) {
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    if (question.scheduleId !== warming) last = { question, decided: message };
    return { type: 'failed', message };
  }
}

const isFailover = ({ status }: Cib, { actions }: Transition): boolean =>
  status.nodes.some(isLost) && actions.some(({ kind, operation }) => kind === 'fence' || operation === 'start');

async function keep({ scheduleId, transitionId, number, cause }: KeepInput): Promise<void> {
  try {
    if (last?.question.scheduleId !== scheduleId) throw new Error('the policy engine has been restarted since');
    const { question, decided } = last;
    last = undefined; // stored at most once; release the transition's memory
    if (typeof decided !== 'string' && isFailover(question.cib, decided)) headStart = sleep(failoverHeadStartMs);
    await headStart;
    const input: StoredInput = {
      format: 'systole-input/1',
      transition: transitionId,
      number,
      node,
      at: question.at,
      timeZone,
      cause,
      release,
      ...(typeof decided === 'string' ? { failure: decided } : { decision: transitionDigest(decided) }),
      cib: question.cib,
    };
    await store.keep(input);
  } catch (error) {
    post({ type: 'notStored', transitionId, problem: error instanceof Error ? error.message : String(error) });
  }
}
