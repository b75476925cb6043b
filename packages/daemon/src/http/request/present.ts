/** The current input for the policy engine: the CIB, the time and the time zone. */
import type { Present } from '@systole/diagnostics/decision/plan';
import { type Cib, withQuorum } from '@systole/cib';
import type { Question } from '@systole/diagnostics/questions/answer-question';
import type { Backend } from './backend.ts';

/** Keeps the CIB's identity stable while nothing changes, so that it is not sent to `answers-process` again. */
const seen = new WeakMap<Cib, Map<boolean, Cib>>();

export function presentOf({ node, wall, timeZone }: Backend): { readonly cib: Cib; readonly present: Present } {
  const isQuorate = node.controller.state.quorum === 'held';
  const known = seen.get(node.cib) ?? new Map<boolean, Cib>();
  seen.set(node.cib, known);
  const cib = known.get(isQuorate) ?? withQuorum(node.cib, isQuorate);
  known.set(isQuorate, cib);
  return { cib, present: { now: wall(), timeZone } };
}

/** Has the query process answer a question about the current CIB. `shell` is the equivalent command. */
export function askNow<Query extends Question>(backend: Backend, question: Query, shell: string) {
  const { cib, present } = presentOf(backend);
  return backend.answers.ask(question, cib, present, shell);
}
