/** The setup of the databases that use the replication core. It only stops their servers and gives them credentials; the agents copy the data. */
import { defined, formatBytes } from '@systole/kernel';
import type { DatabaseAnswer, DatabaseFacts, DatabaseKind, Verdict } from '@systole/procedures/database-task';
import { type Candidate, type Installed, serverOn } from '../databases/choose-nodes.ts';
import { credentialsDirectory, databaseKinds } from '../databases/kinds.ts';
import { nodesOf } from '../definition/database-layout.ts';
import type { Database } from '../definition/database.ts';
import { listContents } from '../postgresql/checks.ts';
import { coreHandover } from '../steps/databases.ts';
import type { Planner, Planning } from './planner.ts';
import { enforce, type Setup } from './database-setup.ts';
import { askServers } from './database-survey.ts';

type Server = Installed<DatabaseFacts>;

const serverOf = ({ kind, resource, parameters }: Database) => ({ kind: kind as DatabaseKind, resource, parameters });

function* ask(
  { random }: Planner,
  database: Database,
  nodes: readonly string[],
  question: { readonly isRehearsal?: true } = {},
): Planning<readonly (Candidate<DatabaseFacts> & DatabaseAnswer)[]> {
  const request = { name: database.resource, database: { id: random(16), nodes, ...serverOf(database), ...question } };
  const replies = yield* askServers<DatabaseAnswer>('database', request);
  return replies.map(({ answer, ...rest }) => ({ ...rest, ...answer }));
}

function checkStandby({ server }: Server, primary: Server): Verdict {
  const { release, contents, freeBytes, fingerprint } = server;
  const source = primary.server;
  const parameters = { ...server.parameters, ...server.paths };
  const differing = Object.entries({ ...source.parameters, ...source.paths }).filter(
    ([name, value]) => parameters[name] !== value,
  );
  const problems = [
    ...server.problems,
    ...(release === source.release
      ? []
      : [`it has ${release}, but ${primary.node} has ${source.release}; install the same release`]),
    ...differing.map(
      ([name, value]) => `its ${name} is ${parameters[name]}, but ${value} on ${primary.node}; make them the same`,
    ),
    ...(freeBytes >= source.bytes
      ? []
      : [`a copy needs ${formatBytes(source.bytes)}, but only ${formatBytes(freeBytes)} are free`]),
  ];
  // Only the nodes of one database have the same credentials. The agent compares such a copy with the primary's data.
  const isFormerCopy = fingerprint !== undefined && fingerprint === source.fingerprint;
  const risks =
    contents.length === 0 || isFormerCopy
      ? []
      : [`it contains ${listContents(contents)}, which would be moved aside for a copy from ${primary.node}`];
  return { problems, risks, warnings: [] };
}

/** The temporary server lacks the real one's data, so `--force` accepts a failure. */
function* rehearse(planner: Planner, database: Database, node: string): Planning {
  const [answer] = yield* ask(planner, database, [node], { isRehearsal: true });
  const cause = answer?.rehearsalFailure ?? answer?.problem;
  if (cause === undefined) return;
  const risks = [`a rehearsal on a temporary server with the same option files has failed: ${cause}`];
  enforce(planner, database.kind, [[node, { problems: [], risks, warnings: [] }]]);
}

export const coreSetup: Setup = {
  startsServers: false,

  *inspect(planner, database, nodes) {
    const given = {
      ...defined({ config: database.definition['server-config'] }),
      credentials: credentialsDirectory(database.resource),
    };
    const found = yield* ask(planner, { ...database, parameters: { ...database.parameters, ...given } }, nodes);
    return found.map(({ node, problem, server }) => ({
      node,
      problem,
      server: server && { contents: server.contents, parameters: { ...server.parameters, ...given } },
    }));
  },

  *takeOver(planner, database, { primary, standbys, isNew }) {
    const { kind } = database;
    const found = yield* ask(planner, database, [primary, ...standbys]);
    const [source, added] = [serverOn(kind, found, primary), standbys.map((node) => serverOn(kind, found, node))];
    const { problems, asPrimary } = source.server;
    const own = isNew ? asPrimary : { problems: [], risks: [], warnings: [] };
    enforce(planner, kind, [
      [primary, { ...own, problems: [...problems, ...own.problems] }],
      ...added.map((one) => [one.node, checkStandby(one, source)] as const),
    ]);
    if (isNew && databaseKinds[kind].isRehearsed) yield* rehearse(planner, database, primary);
    const handovers = [...(isNew ? [source] : []), ...added].map(({ node, server }) =>
      coreHandover(node, {
        ...serverOf(database),
        before: server.before,
        ...(node !== primary && { source: primary }),
        mustBeEmpty: node !== primary && server.contents.length === 0,
      }),
    );
    return { handovers };
  },

  // A node that is offline prepares its credentials when it returns.
  *encrypt(planner, database) {
    const found = yield* ask(planner, database, nodesOf(database.definition));
    for (const { node, server, problem = `${databaseKinds[database.kind].title} is not installed` } of found)
      if (server === undefined) planner.remark(`warning: ${node} was not checked: ${problem}`);
    enforce(
      planner,
      database.kind,
      found.map(({ node, server }) => [node, { problems: server?.problems ?? [], risks: [], warnings: [] }]),
    );
    return undefined;
  },
};
