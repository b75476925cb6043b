/**
 * Answers questions that need the policy engine, or all that the nodes remember, for pages. A process and not a thread: if a
 * question takes all its memory, it dies alone. It has no socket, and keeps what it was given last.
 */
import process from 'node:process';
import { answerQuestion, type QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import { answerStory } from '@systole/diagnostics/questions/answer-story';
import type { Cib } from '@systole/cib';
import type { AgentPlaces } from '@systole/ra';
import { agentCatalog } from './agent-catalog.ts';
import type { AnswerMessage, QuestionMessage } from './messages.ts';
import { ToldStory } from './told-story.ts';

const agents = agentCatalog(JSON.parse(process.argv[2] ?? '') as AgentPlaces);
let knownCib: Cib | undefined;
let knownStory: ToldStory | undefined;

const tell = (message: AnswerMessage): void => {
  process.send?.(message);
};

async function answer(message: QuestionMessage): Promise<QuestionOutcome> {
  if ('story' in message) {
    const { story, told, ...now } = message;
    if (told !== undefined) knownStory = new ToldStory(told);
    if (knownStory === undefined) throw new Error('nobody has told anything');
    return { ok: true, value: answerStory(story, await knownStory.upTo(now)) };
  }
  const { question, present, cib } = message;
  knownCib = cib ?? knownCib;
  if (knownCib === undefined) throw new Error('there is no CIB');
  return answerQuestion(question, knownCib, present, agents);
}

process.on('message', (received) => {
  const message = received as QuestionMessage;
  answer(message).then(
    (outcome) => tell({ id: message.id, outcome }),
    (error: unknown) => tell({ id: message.id, outcome: { ok: false, code: 'failed', message: String(error) } }),
  );
});
// The daemon has ended.
process.on('disconnect', () => process.exit());
