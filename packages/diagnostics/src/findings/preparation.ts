/** Reports what a node could not prepare for a database. It keeps trying. */
import type { StatusFinding } from '@systole/api';
import { type Cib, configuredNames, nodeFacts, readFacts, transientAttributes } from '@systole/cib';
import { printable } from '@systole/kernel';

export const preparationFindings = ({ configuration, status }: Cib): readonly StatusFinding[] =>
  status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .flatMap((state) =>
      readFacts(transientAttributes(state), nodeFacts.preparation).flatMap(([resource, { problem }]) => {
        if (problem === undefined) return [];
        const node = state.name ?? state.id;
        return {
          code: 'database.unprepared',
          level: 'warning',
          text: `${node} does not match the definition of ${configuredNames(configuration).serviceOf(resource)}`,
          cause: printable(problem),
          advice: 'fix the cause; the node tries again at least once a minute while its server runs, and at each start',
          about: { resource, node },
          cures: [],
        } as const;
      }),
    );
