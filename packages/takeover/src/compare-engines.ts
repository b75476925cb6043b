/** Two policy engines and one cluster: what they would do otherwise, told once, with our reason. */
import { type PlannedAction, actionText, type Difference, compareActions } from './planned-actions.ts';
import type { TakeoverFinding } from './finding.ts';
import { type Plan, type Question, questionText } from './questions.ts';

export interface Answers {
  readonly question: Question;
  readonly there: readonly PlannedAction[];
  readonly here: Plan;
}

const told = (actions: readonly PlannedAction[]): string =>
  actions.length === 0 ? 'nothing' : actions.map(actionText).join(', ');

/** Each resource once: by the first question that shows a difference, with the number of others. */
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
  const more = others === 0 ? '' : `; it differs in ${others} other case${others === 1 ? '' : 's'} as well`;
  return {
    head: 'different',
    about: subject,
    text: `${questionText(question)}, Pacemaker would: ${told(there)}; Systole: ${told(here)}${reason}${more}`,
    cure: 'if only one of the two will do, say so with a location, a stickiness or an order: both obey these',
  };
}

/** What both would do as soon as maintenance ends: the cluster is not at rest. */
export function restless({ there, here }: Answers): readonly TakeoverFinding[] {
  const theirs = new Set(there.map(actionText));
  const both = here.actions.filter((action) => theirs.has(actionText(action)));
  return both.length === 0
    ? []
    : [
        {
          head: 'lost',
          text: `the cluster is not at rest: as soon as maintenance ends, either manager would ${told(both)}`,
          cure: 'let Pacemaker do it before: crm_attribute --name maintenance-mode --update false; crm_resource --wait',
        },
      ];
}
