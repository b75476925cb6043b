/** Reports what a node could not prepare for a database. It keeps trying. */
import type { StatusFinding } from '@systole/api';
import {
  allPrimitives,
  type Cib,
  commandFor,
  configuredNames,
  nodeFacts,
  readFacts,
  traitsOf,
  transientAttributes,
} from '@systole/cib';
import { listed, printable } from '@systole/kernel';

const problems = ({ configuration, status }: Cib): readonly StatusFinding[] =>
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

/** A procedure that asks restarts the servers itself. PostgreSQL's agent reports a pending restart for all of its files. */
function pendingRestarts({ configuration, status }: Cib): readonly StatusFinding[] {
  const isReported = (resource: string): boolean =>
    traitsOf(allPrimitives(configuration.resources).find(({ id }) => id === resource)?.agent).database?.kind !==
    'postgresql';
  return status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .flatMap((state) =>
      readFacts(transientAttributes(state), nodeFacts.preparation).flatMap(([resource, { settings }]) => {
        const { pending = [], request } = settings ?? {};
        if (pending.length === 0 || request !== undefined || !isReported(resource)) return [];
        const [node, names] = [state.name ?? state.id, configuredNames(configuration)];
        return {
          code: 'database.pendingRestart',
          level: 'note',
          text: `${names.serviceOf(resource)} on ${node} has a pending restart, for ${printable(listed(pending))}`,
          advice: `run: ${commandFor(names, 'restart', resource)}`,
          about: { resource, node },
          cures: [],
        } as const;
      }),
    );
}

export const preparationFindings = (cib: Cib): readonly StatusFinding[] => [...problems(cib), ...pendingRestarts(cib)];
