/** Finds the PostgreSQL pairs, and points those of earlier releases to automatic rejoin. */
import { allPrimitives, type Configuration, fenceDevicesIn, traitsOf, unconditionalValues } from '@systole/cib';
import { sh } from '@systole/kernel';
import { type Finding, values } from './finding.ts';
import { warning } from './violation.ts';

interface PostgresqlPair {
  /** The primitive. */
  readonly id: string;
  readonly nodes: readonly string[];
  readonly parameters: ReadonlyMap<string, string>;
}

export const postgresqlPairs = ({ resources }: Configuration): readonly PostgresqlPair[] =>
  allPrimitives(resources).flatMap(({ id, agent, parameters: sets }) => {
    if (traitsOf(agent).database?.kind !== 'postgresql') return [];
    const parameters = unconditionalValues(sets);
    return { id, nodes: parameters.get('node_list')?.trim().split(/\s+/) ?? [], parameters };
  });

/** The constraint that keeps the cluster away from a node's server until that node has been set up. */
export const notSetUp = (clone: string, node: string): string => `${clone}-not-set-up-on-${node}`;

/** The constraint that keeps a pair off a node that has none of its servers. */
const notInPair = (clone: string, node: string): string => `${clone}-not-on-${node}`;

/** Whether `constraint` is the one that keeps the server `resource` off a node outside its pair. */
export const isOutsidePair = (
  configuration: Configuration,
  resource: string,
  node: string,
  constraint: string,
): boolean =>
  constraint.endsWith(notInPair('', node)) &&
  postgresqlPairs(configuration).some(({ id, nodes }) => id === resource && !nodes.includes(node));

export function manualRejoins({ resources }: Configuration): readonly Finding[] {
  const delayed = fenceDevicesIn(resources).filter(
    ({ parameters }) => values(parameters, 'pcmk_delay_base') !== undefined,
  );
  const delayAdvice = delayed.map(({ id }) => sh`systole resource param ${id} delete pcmk_delay_base; `).join('');
  return allPrimitives(resources).flatMap(({ id, agent, parameters }) => {
    const isPair = values(parameters, 'node_list')?.trim().split(/\s+/).length === 2;
    if (traitsOf(agent).database?.kind !== 'postgresql' || values(parameters, 'rep_mode') !== 'sync' || !isPair)
      return [];
    // Automatic rejoin requires PostgreSQL 14.
    if (/\/(?:9\.\d|1[0-3])\/bin\//.test(values(parameters, 'pgctl') ?? '')) return [];
    return warning(
      ['postgresql.manualRejoin', id],
      `${id} has the parameter rep_mode, so a failed primary does not rejoin until an operator copies its data again`,
      `when all nodes are upgraded, run on the primary: ${delayAdvice}systole postgresql setup (this restarts the database)`,
    );
  });
}
