/** The setup of PostgreSQL, whose agent has rules of its own, and whose clients `pg_hba.conf` must admit. */
import type { PostgresqlSurveyRequest } from '@systole/api';
import { copyRecordOf } from '@systole/cib';
import { defined, listed } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { CopySource, PostgresqlAnswers, Verdict } from '@systole/procedures/task';
import { nodesOf } from '../definition/database-layout.ts';
import { type Database, databaseNamed } from '../definition/database.ts';
import type { Definition } from '../definition/options.ts';
import { checkStandby } from '../postgresql/checks.ts';
import { admittedNetworks, hasOwnRules, networkAccess, standbyAccess } from '../postgresql/hba.ts';
import type { Handover } from '../steps/databases.ts';
import { type PairEncryption, primaryHandover, standbyHandover } from '../steps/postgresql.ts';
import type { Planner, Planning } from './planner.ts';
import { enforce, type Setup } from './database-setup.ts';
import { needWorkingStandbys } from './database-standbys.ts';
import { askServers, type Reply } from './database-survey.ts';

type Question = PostgresqlSurveyRequest['question'];
type Details = Pick<PostgresqlSurveyRequest, 'cluster' | 'networks' | 'tablespaces'>;
type Server = Pick<Database, 'resource' | 'parameters'>;
type Caller = Pick<Planner, 'random'>;

function ask<Asked extends Question>(
  { random }: Caller,
  { resource, parameters }: Server,
  [question, nodes]: readonly [Asked, readonly string[]],
  details: Details = {},
): Planning<readonly Reply<PostgresqlAnswers[Asked]>[]> {
  const postgresql = { id: random(16), question, nodes, resource, parameters, ...details };
  return askServers('postgresql', { name: resource, postgresql });
}

/** @throws SystoleError `refused` if the node does not answer. */
function* askOne<Asked extends Question>(
  planner: Caller,
  database: Server,
  [question, node]: readonly [Asked, string],
  details?: Details,
): Planning<PostgresqlAnswers[Asked]> {
  const [reply] = yield* ask(planner, database, [question, [node]], details);
  if (reply?.answer === undefined) throw refused(`cannot inspect PostgreSQL on ${node}: ${reply?.problem}`);
  return reply.answer;
}

/** The major version of the primary. */
export function* versionOn(caller: Caller, server: Server, node: string): Planning<number> {
  const { primary } = yield* askOne(caller, server, ['member', node]);
  if (primary === undefined) throw refused(`${node} is no longer the primary; see "systole status"`);
  return primary.version;
}

const networksOf = ({ allow }: Definition): readonly string[] | undefined => allow?.filter((one) => one !== 'none');

function describeRules(rules: readonly string[]): readonly string[] {
  return rules.flatMap((rule) => {
    const [type, databases, users, network] = rule.split(' ');
    if (databases !== 'all' || users !== 'all') return [];
    const from = network === 'samenet' ? 'directly connected networks' : network;
    const how = type === 'hostssl' ? 'over TLS only' : 'also unencrypted ones';
    return `the server now accepts password logins from ${from}, ${how}, except the superuser's; see pg_hba.conf`;
  });
}

interface Source {
  readonly source: CopySource;
  readonly verdict: Verdict;
  readonly hba: string;
  readonly handovers: readonly Handover[];
  readonly remarks: readonly string[];
}

function* newPrimary(planner: Planner, database: Database, node: string, peer: string): Planning<Source> {
  const { resource, parameters, definition } = database;
  const details = defined({ networks: networksOf(definition) });
  const { verdict, source, hba, opensAddresses, ...facts } = yield* askOne(
    planner,
    database,
    ['primary', node],
    details,
  );
  const opened = opensAddresses ? ["the server now listens on all addresses (listen_addresses = '*')"] : [];
  const handovers = [primaryHandover(node, { resource, parameters, peer, ...facts })];
  return { source, verdict, hba, handovers, remarks: [...opened, ...describeRules(facts.rules)] };
}

function* runningPrimary(planner: Planner, database: Database, node: string): Planning<Source> {
  const { primary, hba } = yield* askOne(planner, database, ['member', node]);
  if (primary === undefined) throw refused(`${node} is no longer the primary; see "systole status"`);
  const { source, standbysMax } = primary;
  const problems =
    nodesOf(database.definition).length - 1 > standbysMax
      ? [`it can serve only ${standbysMax} standbys; raise max_wal_senders and max_replication_slots on every node`]
      : [];
  return { source, verdict: { problems, risks: [], warnings: [] }, hba, handovers: [], remarks: [] };
}

/** The rules of the primary or, without one, of any server that answers. */
function* rulesOf(caller: Caller, database: Database, primary: string | undefined): Planning<string | undefined> {
  const nodes = primary === undefined ? nodesOf(database.definition) : [primary];
  const answers = (yield* ask(caller, database, ['member', nodes])).flatMap(({ answer }) => answer ?? []);
  return (answers.find((one) => one.primary !== undefined) ?? answers[0])?.hba;
}

export const postgresqlSetup: Setup = {
  startsServers: true,

  *inspect(planner, database, nodes) {
    const replies = yield* ask(planner, database, ['data', nodes], defined({ cluster: database.definition.cluster }));
    return replies.map(({ answer, ...rest }) => ({ ...rest, ...answer }));
  },

  *takeOver(planner, database, { primary, standbys, isNew }) {
    const { resource, parameters } = database;
    const { source, verdict, hba, remarks, ...first } = yield* isNew
      ? newPrimary(planner, database, primary, standbys[0] ?? '')
      : runningPrimary(planner, database, primary);
    const [judged, handovers] = [[[primary, verdict] as const], [...first.handovers]];
    const { copies } = copyRecordOf(planner.cib, resource);
    for (const node of standbys) {
      const answer = yield* askOne(planner, database, ['standby', node], { tablespaces: source.tablespaces });
      const { before, hba: own, ...facts } = answer;
      // The agent protects a former copy itself.
      const isReplaced = !before.hasAgentState && (isNew || copies[node] !== 'held');
      const copied = isReplaced ? facts : { ...facts, contents: [], freeBytes: Infinity };
      const checked = checkStandby({
        ...copied,
        data: parameters['pgdata'] ?? '',
        primary,
        primaryBytes: source.bytes,
      });
      const warnings =
        standbyAccess(own, hba) === networkAccess(hba)
          ? []
          : [`its pg_hba.conf differs from that on ${primary}, so clients may be unable to log in after a failover`];
      judged.push([node, { ...checked, warnings }]);
      const server = { resource, parameters, peer: primary, before, startedAt: planner.present.now, isReplaced };
      handovers.push(standbyHandover(node, server));
    }
    enforce(planner, 'postgresql', judged);
    return { handovers, remarks };
  },

  *encrypt(planner, database, primary) {
    const { name, resource, definition } = database;
    if (primary === undefined) throw refused(`${name} has no primary; see "systole status"`);
    const standbys = nodesOf(definition).filter((node) => node !== primary);
    const { parameters, definition: current } = databaseNamed(planner.cib.configuration, name);
    const { verdict, hasOpenRules } = yield* askOne(planner, database, ['encryption', primary]);
    if (current.tls !== false && !hasOpenRules) return undefined;
    needWorkingStandbys(planner, database, standbys);
    enforce(planner, 'postgresql', [[primary, verdict]]);
    const before = parameters['require_tls'] ?? null;
    const input: PairEncryption = { resource, parameters, peer: standbys[0] ?? '', primary, standbys, before };
    return { kind: 'postgresql-encrypt', node: primary, command: planner.commandLine, input };
  },

  // Removing a rule could lock out clients, so that is left to the operator.
  *complete(planner, database, request, primary) {
    const wanted = request.named.has('allow') ? networksOf(request.definition) : undefined;
    if (wanted === undefined) return request;
    const hba = yield* rulesOf(planner, database, primary);
    const admitted = hba === undefined ? (networksOf(database.definition) ?? []) : admittedNetworks(hba);
    const omitted = admitted.filter((network) => !wanted.includes(network));
    if (omitted.length > 0 && (request.isWhole === true || wanted.length === 0))
      throw refused(
        `pg_hba.conf admits clients from ${listed(omitted)}, and allow removes no rule. List ${omitted.length === 1 ? 'that network' : 'those networks'}, or delete the rules on every node, and reload`,
      );
    const { allow: _allow, ...others } = request.definition;
    // The setup of an adopted database has only written the rules.
    if (database.definition.allow === undefined && wanted.every((network) => admitted.includes(network)))
      return { ...request, definition: others, named: request.named.difference(new Set(['allow'])) };
    return wanted.length === 0 ? request : { ...request, definition: { ...others, allow: [...omitted, ...wanted] } };
  },

  *unstated(caller, database) {
    const hba = yield* rulesOf(caller, database, undefined);
    const isStated = database.definition.allow !== undefined;
    if (hba === undefined)
      return { options: {}, omissions: isStated ? [] : ['the networks of its clients, because no server answered'] };
    const networks = admittedNetworks(hba);
    const isDefault = networks.join() === 'samenet' && !hasOwnRules(hba);
    return {
      options: isStated || isDefault ? {} : { allow: networks.length === 0 ? ['none'] : networks },
      omissions: hasOwnRules(hba) ? ['your own rules in pg_hba.conf; copy that file to the new machines first'] : [],
    };
  },
};
