/** The result of the latest standby checks, which is kept in a private attribute of the DC so that all members show it. */
import type { StandbyProblem } from '@systole/api';
import type { Cib } from '@systole/cib';
import { transientAttributes } from '@systole/crm';

export const standbyProblemsAttribute = '#standby-problems';

/** Keeps the attribute small, however many resources a mistake affects. */
const listedMax = 50;

export const formatProblems = (problems: readonly StandbyProblem[]): string | null =>
  problems.length === 0 ? null : JSON.stringify(problems.slice(0, listedMax));

/** The attribute's value by node. A former DC has it until the next check. */
export const publishedValues = ({ status }: Cib): ReadonlyMap<string, string> =>
  new Map(
    status.nodes.flatMap((state) => {
      const value = transientAttributes(state).get(standbyProblemsAttribute);
      return value === undefined ? [] : [[state.name ?? state.id, value] as const];
    }),
  );

/** Includes differences that are still tolerated. A value that no daemon wrote is ignored. */
export function publishedProblems(cib: Cib): readonly StandbyProblem[] {
  const [text = '[]'] = publishedValues(cib).values();
  try {
    const problems = JSON.parse(text) as readonly StandbyProblem[];
    return problems.filter((one) => Array.isArray(one.primitives) && typeof one.text === 'string');
  } catch {
    return [];
  }
}

/** The problems that count as weak points. */
export const standbyProblems = (
  cib: Cib,
  nodes: readonly { name: string; state: string }[],
): readonly StandbyProblem[] =>
  publishedProblems(cib).filter(
    ({ node, toleratedUntil }) =>
      toleratedUntil === undefined && nodes.some(({ name, state }) => name === node && state === 'online'),
  );
