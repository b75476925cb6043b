/** The result of the latest standby checks, which is kept in a private attribute of the DC so that all members show it. */
import type { StandbyProblem } from '@systole/api';
import { type Cib, factByNode, type NodeFact, nodeFacts } from '@systole/cib';

export const standbyProblemsFact = nodeFacts.standbyProblems as NodeFact<readonly StandbyProblem[]>;

/** Includes differences that are still tolerated. A former DC has them until the next check. */
export const publishedProblems = (cib: Cib): readonly StandbyProblem[] =>
  factByNode(cib, standbyProblemsFact).values().next().value ?? [];

/** The problems that count as weak points. */
export const standbyProblems = (
  cib: Cib,
  nodes: readonly { name: string; state: string }[],
): readonly StandbyProblem[] =>
  publishedProblems(cib).filter(
    ({ node, toleratedUntil }) =>
      toleratedUntil === undefined && nodes.some(({ name, state }) => name === node && state === 'online'),
  );
