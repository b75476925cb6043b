/**
 * The process that answers expensive queries: those that need the policy engine or the history of all
 * nodes, the plans of `service` commands, and the trials of large requests. It is a process instead of a thread, so that running out of memory kills only it. It has no socket, and caches
 * the last CIB and history that it received.
 */
import process from 'node:process';
import { answerQuestion, type QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import { answerTimelineQuestion } from '@systole/diagnostics/questions/answer-timeline-question';
import type { Cib } from '@systole/cib';
import { runPlanningJob } from '@systole/compat/planning-jobs';
import type { AgentPlaces } from '@systole/ra';
import { setProcessName } from '@systole/linux/system/process-name';
import { agentCatalog } from './agent-catalog.ts';
import type { AnswerMessage, QuestionMessage } from './messages.ts';
import { MemberHistory } from './member-history.ts';
import type { PlanningSessions } from './planning-sessions.ts';
import { runTrial } from './request-trial.ts';

setProcessName('systole-queries');

const agents = agentCatalog(JSON.parse(process.argv[2] ?? '') as AgentPlaces);
let knownCib: Cib | undefined;
let sessions: PlanningSessions | undefined;
let knownHistory: MemberHistory | undefined;

const post = (message: AnswerMessage): void => {
  process.send?.(message, (error) => {
    // The daemon has died.
    if (error !== null) process.exit();
  });
};

async function answer(message: QuestionMessage): Promise<QuestionOutcome> {
  if ('job' in message) return { ok: true, value: runPlanningJob(message.job) };
  if ('timeline' in message) {
    const { timeline, history, ...now } = message;
    if (history !== undefined) knownHistory = new MemberHistory(history);
    if (knownHistory === undefined) throw new Error('no history has been received');
    return { ok: true, value: answerTimelineQuestion(timeline, await knownHistory.upTo(now)) };
  }
  knownCib = message.cib ?? knownCib;
  if ('planning' in message) {
    sessions ??= new (await import('./planning-sessions.ts')).PlanningSessions(agents);
    return sessions.advance(message.planning, knownCib);
  }
  if (knownCib === undefined) throw new Error('no CIB has been received');
  if ('trial' in message) return { ok: true, value: await runTrial(message.trial, knownCib) };
  return answerQuestion(message.question, knownCib, message.present, agents);
}

process.on('message', (received) => {
  const message = received as QuestionMessage;
  answer(message).then(
    (outcome) => post({ id: message.id, outcome }),
    (error: unknown) => post({ id: message.id, outcome: { ok: false, code: 'failed', message: String(error) } }),
  );
});
// Exit with the daemon.
process.on('disconnect', () => process.exit());
