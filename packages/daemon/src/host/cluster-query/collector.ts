/**
 * Builds this machine's reply to a cluster query (`node/src/routing/cluster-query.ts`): its events, files for a support
 * report, policy engine inputs, or its profile. Replies are compressed, and truncated to fit into a message.
 */
import { hostname, release, uptime } from 'node:os';
import { promisify } from 'node:util';
import { zstdCompress } from 'node:zlib';
import type {
  AvailabilityRecord,
  ConsoleNotice,
  GatheredPart,
  HistoryTopic,
  RemoteReach,
  ReplicationLogin,
  ServiceReloadRequest,
  ServiceSurvey,
  ServiceSurveyRequest,
  TakeoverAct,
  TakeoverOrder,
  VersionPartRequest,
} from '@systole/api';
import { earlierConfigurations } from '@systole/cib';
import { eventFilter } from '@systole/diagnostics/history/topics';
import { defined, type Instant } from '@systole/kernel';
import { runFile } from '@systole/machine/system/run-file';
import { readKeyText } from '@systole/machine/backups/key-file';
import type { SlowReplies } from '@systole/machine/survey/slow-replies';
import type { TaskRunner } from '@systole/machine/task-runner';
import { type ClusterNode, isActiveOnlyElsewhere, partCharactersMax, type ClusterQuery } from '@systole/node';
import { withoutLongestFileList } from '@systole/status/standby/shorten-report';
import type { AddressProber } from '../announcer/address-prober.ts';
import { listInputs, readInputText } from '../policy/policy-inputs.ts';
import type { EventLog } from '../storage/event-log.ts';
import type { Takeover } from '../takeover/takeover.ts';
import { surveyDatabase } from './database-survey.ts';
import { directorReports } from './director-reports.ts';
import { nodeProfile, type NodeProfileParts } from './node-profile.ts';
import { type DatabaseSource, surveyPostgresql } from './postgresql-survey.ts';
import { readReplicationLogin } from './replication-login.ts';
import { resourceLogs } from './resource-logs.ts';
import { restartProblem } from './restart-problem.ts';
import { type StorageSource, surveyStorage } from './storage-survey.ts';

const compress = promisify(zstdCompress);

/** Maximum number of events in a reply; a few hundred kilobytes when compressed. */
const eventsMax = 20_000;
/** Number of system log lines in a report. */
const logLines = 20_000;
/** Timeout for each diagnostic command, because the member that asked is waiting. */
const programTimeoutMs = 4000;
const programOutputBytes = 16 * 1024 * 1024;

/** Maximum number of stored inputs listed. */
const inputsMax = 20_000;

type Collected = Omit<GatheredPart, 'node'>;

interface CollectorParts {
  readonly node: ClusterNode;
  readonly events: EventLog;
  readonly availability: () => Promise<AvailabilityRecord>;
  readonly now: () => Instant;
  readonly timeZone: string;
  readonly metrics: () => Promise<string>;
  /** The directory of stored policy engine inputs. */
  readonly inputs: string;
  /** The node's state directory. */
  readonly state: string;
  readonly profile: NodeProfileParts;
  readonly takeover: Takeover;
  readonly standbyChecks: { readonly reply: () => Promise<GatheredPart['standby']> };
  readonly surveyor: StorageSource &
    DatabaseSource & {
      readonly reply: (request: ServiceSurveyRequest) => Promise<ServiceSurvey>;
      readonly logins: Pick<SlowReplies<ReplicationLogin>, 'reply'>;
    };
  readonly inventory: { readonly absentUsers: (unit: string) => Readonly<Record<string, boolean>> };
  readonly reloader: { readonly reply: (request: ServiceReloadRequest) => Promise<GatheredPart['reload']> };
  readonly transfer: { readonly reply: (request: VersionPartRequest) => Promise<GatheredPart['versionPart']> };
  readonly addressProber: Pick<AddressProber, 'test'>;
  readonly tasks: Pick<TaskRunner, 'query'>;
  readonly answerConsole: (notice: ConsoleNotice) => Promise<ConsoleNotice>;
  readonly probeRemote: (wanted: Extract<ClusterQuery, { what: 'remote' }>) => Promise<RemoteReach>;
}

const ordersFor = (self: string, orders: readonly TakeoverOrder[]): readonly TakeoverAct[] =>
  orders.filter(({ node }) => node === self).map(({ act }) => act);

/** An address that has moved during the test proves nothing. */
async function probeTests({ node, addressProber }: CollectorParts): Promise<Pick<GatheredPart, 'probes'>> {
  const isElsewhere = (resource: string): boolean => isActiveOnlyElsewhere(node.cib, node.self, resource);
  const tests = await addressProber.test(isElsewhere);
  return { probes: tests.filter(({ resource }) => isElsewhere(resource)) };
}

const absentUsers = (
  { inventory }: CollectorParts,
  { unit, isFull }: ServiceSurveyRequest,
): Pick<ServiceSurvey, 'absentUsers'> =>
  unit === undefined || isFull !== true ? {} : { absentUsers: inventory.absentUsers(unit) };

/** Returns the reply as compressed JSON in base64. */
export async function collect(question: ClusterQuery, parts: CollectorParts): Promise<string> {
  switch (question.what) {
    case 'events':
      return await packEvents(question.since, question.topic, parts);
    case 'inputs': {
      const rows = (await listInputs(parts.inputs)).filter(({ at }) => at >= question.since);
      return await packNewest(rows.slice(-inputsMax), (inputs) => ({ inputs }));
    }
    case 'likeness':
      return await pack({
        likeness: nodeProfile(parts.profile, parts.node.cib.configuration),
        uptimeMs: Math.round(uptime() * 1000),
      });
    case 'directors':
      return await pack({ directors: await directorReports(parts.node.cib.configuration, parts.profile.places) });
    case 'logs': {
      const present = { now: Date.now(), timeZone: parts.timeZone };
      const earlier = earlierConfigurations(parts.node.controller.replica.state);
      const site = {
        cib: parts.node.cib,
        earlier,
        node: parts.node.self,
        places: parts.profile.places,
        present,
        state: parts.state,
      };
      return await packNewest(await resourceLogs(question, site), (logs) => ({ logs }));
    }
    case 'probes':
      return await pack(await probeTests(parts).catch((error: unknown) => ({ problem: (error as Error).message })));
    case 'standby':
      return await packStandby(await parts.standbyChecks.reply());
    case 'service':
      return await Promise.all([
        parts.surveyor.reply(question.request),
        surveyStorage(parts, question.request),
        surveyPostgresql(parts, question.request),
        surveyDatabase(parts, question.request),
      ]).then(
        ([service, storage, postgresql, database]) =>
          pack({
            service: { ...service, ...storage, ...postgresql, ...database, ...absentUsers(parts, question.request) },
          }),
        (error: unknown) => pack({ problem: (error as Error).message }),
      );
    case 'reload':
      return await pack(defined({ reload: await parts.reloader.reply(question.request) }));
    case 'version':
      return await parts.transfer.reply(question.request).then(
        (versionPart) => pack(defined({ versionPart })),
        (error: unknown) => pack({ problem: (error as Error).message }),
      );
    case 'replicationLogin': {
      const { resource, node } = question.request;
      if (node !== parts.node.self) return await pack({});
      const read = () => readReplicationLogin(parts.tasks, parts.node.cib.configuration, resource);
      return await parts.surveyor.logins.reply(resource, read).then(
        (replicationLogin) => pack(defined({ replicationLogin })),
        (error: unknown) => pack({ problem: (error as Error).message }),
      );
    }
    case 'backupKey':
      return await pack(question.node === parts.node.self ? defined({ backupKey: await readKeyText() }) : {});
    case 'restartCheck':
      return await pack(
        defined({
          problem: await restartProblem(parts.tasks, parts.node.cib.configuration, question.resource, parts.node.self),
        }),
      );
    case 'console':
      return await pack({ console: await parts.answerConsole(question.notice) });
    case 'remote':
      return await pack({ remote: await parts.probeRemote(question) });
    case 'takeover': {
      const site = { cib: parts.node.cib, node: parts.node.self, places: parts.profile.places };
      return await pack({ takeover: await parts.takeover.carryOut(ordersFor(site.node, question.orders), site) });
    }
    case 'input':
      return await packInput(parts.inputs, question.transition);
    case 'files': {
      let files = await report(parts);
      for (;;) {
        const body = await pack({ files });
        if (body.length <= partCharactersMax) return body;
        files = Object.fromEntries(Object.entries(files).map(([name, text]) => [name, text.slice(-text.length / 2)]));
      }
    }
  }
}

async function packEvents(since: number, topic: HistoryTopic | undefined, parts: CollectorParts): Promise<string> {
  const record = topic === undefined || topic === 'transitions' ? undefined : await parts.availability();
  const rows = await parts.events.since(
    since,
    eventsMax,
    topic && eventFilter(topic, record?.observed[0]?.from ?? Infinity),
  );
  const oldest = topic === 'availability' ? since : (rows[0]?.at ?? since);
  const availability = record && {
    ...record,
    services: record.services.map((one) => ({
      ...one,
      outages: one.outages.filter(({ to = oldest }) => to >= oldest),
    })),
  };
  return await packNewest(rows, (events) => ({ events, ...defined({ availability }) }));
}

async function packStandby(standby: GatheredPart['standby']): Promise<string> {
  const body = await pack(defined({ standby }));
  const shorter = standby && body.length > partCharactersMax ? withoutLongestFileList(standby) : undefined;
  return shorter === undefined ? body : await packStandby(shorter);
}

/** Packs as many of the newest rows as fit. */
async function packNewest<Row>(all: readonly Row[], collected: (rows: readonly Row[]) => Collected): Promise<string> {
  for (let rows = all; ; rows = rows.slice(Math.ceil(rows.length / 2))) {
    const body = await pack(collected(rows));
    if (body.length <= partCharactersMax || rows.length === 0) return body;
  }
}

/** Packs a stored input, or the reason why it cannot be sent. */
async function packInput(directory: string, transition: string): Promise<string> {
  try {
    const text = await readInputText(directory, transition);
    if (text === undefined) return await pack({});
    const body = await packText(`{"input":${text}}`);
    if (body.length <= partCharactersMax) return body;
    const problem = `the input of ${transition} is too large to be sent to another node; it is in ${directory}`;
    return await pack({ problem });
  } catch (error) {
    return await pack({ problem: (error as Error).message });
  }
}

const pack = (collected: Collected): Promise<string> => packText(JSON.stringify(collected));

const packText = async (text: string): Promise<string> => (await compress(Buffer.from(text))).toString('base64');

async function report({ node, events, now, metrics }: CollectorParts): Promise<Readonly<Record<string, string>>> {
  const [rows, figures, log, addresses, routes, uptime] = await Promise.all([
    events.since(0, eventsMax),
    metrics(),
    output('journalctl', '-u', 'systoled', '-o', 'cat', '-n', String(logLines)),
    output('ip', 'address'),
    output('ip', 'route'),
    output('uptime'),
  ]);
  const facts = [
    `host ${hostname()}`,
    `kernel ${release()}`,
    `node ${process.version}`,
    `time ${new Date().toISOString()}`,
  ];
  return {
    'events.jsonl': rows.map((row) => JSON.stringify(row)).join('\n'),
    'transitions.json': JSON.stringify(node.controller.transitions.records, null, 1),
    'fencing.json': JSON.stringify(node.fencingHistory, null, 1),
    'messaging.json': JSON.stringify(node.messagingStatus(now()), null, 1),
    'controller.json': JSON.stringify({ ...node.controller.state }, null, 1),
    'metrics.txt': figures,
    'system.txt': [...facts, addresses, routes, uptime].join('\n'),
    // The field with what a failed operation has printed.
    'log.jsonl': log.replaceAll(/,"output":"(?:[^"\\]|\\.)*"/g, ''),
  };
}

async function output(program: string, ...args: readonly string[]): Promise<string> {
  try {
    const { stdout } = await runFile(program, args, { timeout: programTimeoutMs, maxBuffer: programOutputBytes });
    return stdout;
  } catch (error) {
    return `${program}: ${(error as Error).message}`;
  }
}
