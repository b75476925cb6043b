/**
 * Compares the decisions of Pacemaker's and Systole's policy engines, and reports each difference once with Systole's
 * reason.
 */
import { type PlannedAction, actionText, type Difference, compareActions } from './planned-actions.ts';
import type { TakeoverFinding } from './finding.ts';
import { type Plan, type Question, questionText } from './questions.ts';

export interface Answers {
  readonly question: Question;
  readonly there: readonly PlannedAction[];
  readonly here: Plan;
}

const describeActions = (actions: readonly PlannedAction[]): string =>
  actions.length === 0 ? 'nothing' : actions.map(actionText).join(', ');

/** Returns one finding per resource, for the first scenario that differs, with a count of the others. */
export function compareEngines(answers: readonly Answers[]): readonly TakeoverFinding[] {
  const found = answers.flatMap((answer) =>
    compareActions(answer.there, answer.here.actions).map((difference) => ({ answer, difference })),
  );
  const subjects = [...new Set(found.map(({ difference }) => difference.subject))];
  return subjects.flatMap((subject) => {
    const [first, ...others] = found.filter(({ difference }) => difference.subject === subject);
    return first === undefined ? [] : [findingOf(first.answer, first.difference, others.length)];
  });
}

function findingOf(
  { question, here: plan }: Answers,
  { subject, there, here }: Difference,
  others: number,
): TakeoverFinding {
  const why = plan.why(subject);
  const reason = why === undefined ? '' : ` (${why})`;
  const more = others === 0 ? '' : `; it also differs in ${others} other scenario${others === 1 ? '' : 's'}`;
  return {
    level: 'different',
    about: subject,
    text: `${questionText(question)}, Pacemaker would: ${describeActions(there)}; Systole: ${describeActions(here)}${reason}${more}`,
    advice:
      'if only one of the outcomes is acceptable, enforce it with a location constraint, stickiness or an order constraint, which both managers honour',
  };
}

/**
 * Reports actions that both engines would take as soon as maintenance ends, which means that the cluster is not idle.
 */
export function restless({ there, here }: Answers): readonly TakeoverFinding[] {
  const theirs = new Set(there.map(actionText));
  const both = here.actions.filter((action) => theirs.has(actionText(action)));
  return both.length === 0
    ? []
    : [
        {
          level: 'lost',
          text: `the cluster has pending actions: as soon as maintenance ends, either manager would ${describeActions(both)}`,
          advice:
            'let Pacemaker complete them first: crm_attribute --name maintenance-mode --update false; crm_resource --wait',
        },
      ];
}
