/** Answers the questions of `postgresql setup` about this node's server. */
import { existsSync, statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { PostgresqlSurveyRequest } from '@systole/api';
import { defined, SystoleError } from '@systole/kernel';
import type { CopySource, PostgresqlAnswers } from '@systole/procedures/task';
import {
  checkedSettings,
  checkEncryption,
  checkPrimary,
  connectionsPerStandby,
  type EncryptionFacts,
  type PrimaryFacts,
} from '@systole/services/postgresql/checks';
import { missingRules, withRules, withTlsOnly } from '@systole/services/postgresql/hba';
import { hasRecord } from './agent-state.ts';
import { describeCluster, listensEverywhere, readHba, readSetting, standAloneState } from './debian.ts';
import {
  asRunning,
  contentsOf,
  hasDatabase,
  isAgentSlot,
  isRunning,
  type LocalServer,
  mayWrite,
  query,
  serverOf,
  whileRunning,
} from './local-server.ts';
import { accessOf } from './own-address.ts';
import { hasUser } from './replication-user.ts';
import { startupErrors } from './startup-check.ts';

type Request = PostgresqlSurveyRequest;

type ServerFacts = Pick<PrimaryFacts, 'isInRecovery' | 'running' | 'senders' | 'slots' | 'logicalSlots'> & {
  readonly standbyNames: string | null;
};

const primaryQuery = `SELECT json_build_object(
  'isInRecovery', pg_is_in_recovery(),
  'running', json_build_object('wal_level', current_setting('wal_level')),
  'senders', (SELECT count(*) FROM pg_stat_replication),
  'slots', (SELECT count(*) FROM pg_replication_slots WHERE NOT ${isAgentSlot}),
  'logicalSlots', ARRAY(SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'),
  'standbyNames', (SELECT max(setting) FROM pg_file_settings
    WHERE name = 'synchronous_standby_names' AND sourcefile LIKE '%/postgresql.auto.conf'))`;

const sourceQuery = `SELECT json_build_object('bytes', (SELECT sum(pg_database_size(oid)) FROM pg_database),
  'tablespaces', ARRAY(SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%'))`;

const capacityQuery = `SELECT (least(current_setting('max_wal_senders')::int, current_setting('max_replication_slots')::int) -
  (SELECT count(*) FROM pg_replication_slots WHERE NOT ${isAgentSlot})) / ${connectionsPerStandby}`;

const sourceOf = (server: LocalServer): CopySource => JSON.parse(query(server, sourceQuery)) as CopySource;

export const storedContents = (server: LocalServer): readonly string[] =>
  hasDatabase(server) ? whileRunning(server, () => contentsOf(asRunning(server))) : [];

const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));

function freeBytesIn(paths: readonly string[]): number {
  const byDevice = new Map(paths.map(nearestExisting).map((path) => [statSync(path).dev, statfsSync(path)]));
  return [...byDevice.values()].reduce((sum, { bavail, bsize }) => sum + bavail * bsize, 0);
}

function surveyData({ cluster: wanted, resource }: Request): PostgresqlAnswers['data'] {
  const found = describeCluster(wanted);
  if (found === undefined) return {};
  const { server, parameters } = found;
  // The agent protects its own copy. It may be a former primary, which must not start without the agent.
  const isKnown = hasRecord(resource) && hasDatabase(server);
  const contents = isKnown ? [`the data of the former resource ${resource}`] : storedContents(server);
  return { server: { parameters, contents, isFormerCopy: isKnown } };
}

function surveyPrimary(server: LocalServer, { resource, networks, parameters }: Request): PostgresqlAnswers['primary'] {
  const { user, data, isTlsRequired } = server;
  const before = { ...standAloneState(server), hasAgentState: hasRecord(resource) };
  const own = readHba(server);
  const rules = missingRules(own, { ...accessOf(server), user, networks });
  const hba = withRules(own, rules);
  const configured = Object.fromEntries(checkedSettings.map((name) => [name, readSetting(server, name)]));
  const opensAddresses = !listensEverywhere(server);
  return whileRunning(server, () => {
    const { standbyNames, ...facts } = JSON.parse(query(server, primaryQuery)) as ServerFacts;
    const [source, hasRole] = [sourceOf(server), hasUser(server)];
    const verdict = checkPrimary({
      ...facts,
      standbys: (parameters?.['node_list'] ?? '').trim().split(/\s+/).length - 1,
      user,
      data,
      configured,
      hba,
      hasRole,
      opensAddresses,
      isTlsRequired,
      tablespaces: source.tablespaces,
      fileErrors: startupErrors(server),
      freeBytes: freeBytesIn([data]),
      hasPassword: before.hasPassword,
    });
    return {
      verdict,
      before,
      rules,
      hasRole,
      opensAddresses,
      hba,
      source,
      ...defined({ standbyNames: standbyNames ?? undefined }),
    };
  });
}

function surveyStandby(server: LocalServer, { resource, tablespaces = [] }: Request): PostgresqlAnswers['standby'] {
  const before = { ...standAloneState(server), hasAgentState: hasRecord(resource) };
  return {
    before,
    hba: readHba(server),
    contents: before.hasAgentState ? [] : storedContents(server),
    freeBytes: freeBytesIn([server.data, ...tablespaces]),
    unusableTablespaces: tablespaces.filter(
      (path) => !path.startsWith(`${server.data}/`) && !mayWrite(server, nearestExisting(path)),
    ),
  };
}

function asPrimary(server: LocalServer): PostgresqlAnswers['member']['primary'] {
  // A standby may not accept connections yet.
  if (!isRunning(server) || existsSync(`${server.data}/standby.signal`)) return undefined;
  return {
    version: Math.floor(Number(query(server, 'SHOW server_version_num')) / 10_000),
    standbysMax: Number(query(server, capacityQuery)),
    source: sourceOf(server),
  };
}

const surveyMember = (server: LocalServer): PostgresqlAnswers['member'] => ({
  hba: readHba(server),
  ...defined({ primary: asPrimary(server) }),
});

const sessionsQuery = (user: string): string => `SELECT json_build_object(
  'hasScramPassword', (SELECT rolpassword LIKE 'SCRAM-%' FROM pg_authid WHERE rolname = '${user.replaceAll("'", "''")}'),
  'sessions', (SELECT coalesce(json_agg(json_build_object('user', usename, 'address', host(client_addr), 'hasTls', ssl)), '[]')
    FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE NOT client_addr << '127.0.0.0/8' AND client_addr <> '::1'
    AND pid NOT IN (SELECT active_pid FROM pg_replication_slots WHERE ${isAgentSlot} AND active)))`;

function surveyEncryption(server: LocalServer): PostgresqlAnswers['encryption'] {
  const live = JSON.parse(query(server, sessionsQuery(server.user))) as Pick<
    EncryptionFacts,
    'hasScramPassword' | 'sessions'
  >;
  const [hba, { user, owner: superuser }] = [readHba(server), server];
  return {
    verdict: checkEncryption({ ...live, user, superuser, hba }),
    hasOpenRules: withTlsOnly(hba, superuser) !== hba,
  };
}

export function surveyServer(request: Request): PostgresqlAnswers[Request['question']] {
  const { question, parameters = {} } = request;
  if (question === 'data') return surveyData(request);
  const server = serverOf(new Map(Object.entries(parameters)));
  const missing = [server.bin, server.config].find((path) => !existsSync(path));
  if (missing !== undefined)
    throw new SystoleError('notFound', `${missing} does not exist; install the same PostgreSQL version on every node`);
  const surveys = {
    primary: surveyPrimary,
    standby: surveyStandby,
    member: surveyMember,
    encryption: surveyEncryption,
  };
  return surveys[question](server, request);
}
