/** Checks the nodes that a database is to have. */
import { type Configuration, servicesOfConfiguration, traitsOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import { noSuch } from '@systole/language/text/suggest';
import { refused } from '@systole/procedures/run';
import { databaseKinds } from '../databases/kinds.ts';
import { clusterMembers, nodesIn, nodesOf, parametersOf } from '../definition/database-layout.ts';
import type { Database } from '../definition/database.ts';
import { layoutOf } from '../definition/layout.ts';
import type { Definition } from '../definition/options.ts';

/** @throws SystoleError if the definition names a node that is no member. */
export function needMembers(configuration: Configuration, definition: Definition): void {
  const members = clusterMembers(configuration);
  if (members.length < 2) throw refused('the cluster has only one node; join a second one first');
  const unknown = nodesOf(definition).find((node) => !members.includes(node));
  if (unknown !== undefined) throw noSuch('member', unknown, members);
}

/** By node, the other services that run the server which this database would use. */
export function ownersOfServers(
  configuration: Configuration,
  { kind, name, parameters, definition }: Database,
): ReadonlyMap<string, string> {
  const { selects, settingsOf } = databaseKinds[kind];
  const exists = configuration.resources.some(({ id }) => id === name);
  return new Map(
    servicesOfConfiguration(configuration).flatMap((other) => {
      const layout = layoutOf(configuration, other);
      if (other.name === name || traitsOf(layout.main?.agent).database?.kind !== kind) return [];
      const theirs = parametersOf(layout.main);
      const isSame = exists ? settingsOf(theirs) === settingsOf(parameters) : selects(definition, theirs);
      return isSame ? nodesIn(configuration, kind, layout).map((node) => [node, other.name] as const) : [];
    }),
  );
}

/** @throws SystoleError `refused` if another database has the same server on one of the nodes. */
export function needFreeServers(configuration: Configuration, database: Database, nodes: readonly string[]): void {
  const { title, selector } = databaseKinds[database.kind];
  const [node, owner] =
    ownersOfServers(configuration, database)
      .entries()
      .find(([one]) => nodes.includes(one)) ?? [];
  if (owner === undefined) return;
  const other = selector === undefined ? '' : sh`, or another server with --${selector}`;
  throw refused(`the ${title} server on ${node} belongs to ${owner}; choose other nodes${other}`);
}
