/** The state of a database's servers, as the checks of a change need it. */
import { parseBoolean } from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { Database } from '../definition/database.ts';
import { isWorking } from '../definition/database-servers.ts';
import { layoutOf, metaOf } from '../definition/layout.ts';
import { serviceNamed } from '../parts.ts';
import type { Planner } from './planner.ts';

export const workingStandbys = ({ status }: Planner, resource: string, nodes: readonly string[]): readonly string[] =>
  nodes.filter((node) => isWorking(status, resource, node));

/** @throws SystoleError `refused` */
export function needWorkingStandbys(planner: Planner, database: Database, nodes: readonly string[]): void {
  const working = workingStandbys(planner, database.resource, nodes);
  const other = nodes.find((node) => !working.includes(node));
  if (other !== undefined) throw refused(`${other} is not a working standby; fix that first (see "systole status")`);
  needManagedOn(planner, database.name, nodes);
}

/** @throws SystoleError `refused` if a setting keeps the cluster from managing the servers on these nodes. */
export function needManagedOn(
  { status, cib: { configuration } }: Pick<Planner, 'status' | 'cib'>,
  name: string,
  nodes: readonly string[],
  { mayBeStopped = false } = {},
): void {
  const exists = configuration.resources.some(({ id }) => id === name);
  const { main, top } = exists ? layoutOf(configuration, serviceNamed(configuration, name)) : {};
  const meta = (key: string): string => metaOf(main, key) ?? metaOf(top, key) ?? '';
  const obstacles = [
    ...status.nodes
      .filter((row) => nodes.includes(row.name))
      .flatMap(({ name: node, standby, maintenance }) => [
        [standby, `${node} is in standby`, sh`systole node online ${node}`] as const,
        [maintenance, `${node} is in maintenance mode`, sh`systole node ready ${node}`] as const,
      ]),
    [status.modes?.includes('maintenance'), 'the cluster is in maintenance mode', 'systole maintenance off'],
    [
      !mayBeStopped && meta('target-role').toLowerCase() === 'stopped',
      `${name} is stopped`,
      sh`systole service start ${name}`,
    ],
    [parseBoolean(meta('is-managed')) === false, `${name} is unmanaged`, sh`systole resource manage ${name}`],
    [parseBoolean(meta('maintenance')), `${name} is in maintenance mode`, sh`systole resource maintenance ${name} off`],
  ] as const;
  const [, cause, remedy] = obstacles.find(([applies]) => applies === true) ?? [];
  if (cause !== undefined) throw refused(`${cause}, so nothing was changed; first run: ${remedy}`);
}
