/** The operator's two decisions about the copies of a database. Each is a request in its record of current copies. */
import type { StatusReport } from '@systole/api';
import {
  allPrimitives,
  attributesOn,
  type Cib,
  type Configuration,
  copyKeepersOf,
  type CopyProtocol,
  type CopyRecord,
  copyRecordOf,
  currentCopies,
  parseBoolean,
  resourcesWithin,
  servicesOfConfiguration,
  unconditionalValues,
  withCopyState,
  withoutCopy,
  withPromotion,
  withRejoin,
} from '@systole/cib';
import { counted, listed, printable, sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { parseAnnouncement, type Position, replicationRecordOf } from '@systole/ra/replication/record';
import { databaseKinds } from '../databases/kinds.ts';
import { primaryOf, serverRow } from '../definition/database-servers.ts';
import { needManagedOn } from './database-standbys.ts';

export interface RecordedDatabase {
  readonly name: string;
  /** The ID of the primitive. */
  readonly resource: string;
  readonly protocol: CopyProtocol;
  readonly parameters: ReadonlyMap<string, string>;
  /** Those of the clone, overridden by the primitive's. */
  readonly meta: ReadonlyMap<string, string>;
}

export const recordedDatabases = (configuration: Configuration): readonly RecordedDatabase[] =>
  servicesOfConfiguration(configuration).flatMap(({ name }) => {
    const tops = configuration.resources.filter(({ id }) => id === name);
    const meta = new Map(tops.flatMap(resourcesWithin).flatMap((one) => [...unconditionalValues(one.meta)]));
    return allPrimitives(tops).flatMap(({ id: resource, parameters }) => {
      const protocol = copyKeepersOf(configuration).get(resource);
      return protocol === undefined
        ? []
        : { name, resource, protocol, meta, parameters: unconditionalValues(parameters) };
    });
  });

export interface Recovery {
  readonly cib: Cib;
  readonly report: StatusReport;
  readonly database: RecordedDatabase;
  readonly node: string;
}

export interface RecoveryPlan {
  readonly record: CopyRecord;
  /** What the operator must accept. */
  readonly consequences: string;
}

export const isStopped = ({ meta }: RecordedDatabase): boolean => meta.get('target-role')?.toLowerCase() === 'stopped';

/** Whether waiting for the agent on that node would be futile. */
function refuseIfHeldBack({ cib, report, database, node }: Recovery): void {
  const { name, parameters } = database;
  const row = report.nodes.find((one) => one.name === node);
  if (row === undefined) throw new SystoleError('notFound', `the cluster has no node ${node}`);
  if (parameters.get('node_list')?.split(/\s+/u).includes(node) === false)
    throw refused(`${name} has no copy on ${node}`);
  if (row.state !== 'online') throw refused(`${node} is ${row.state}, so nothing was changed`);
  needManagedOn({ status: report, cib }, name, [node], { mayBeStopped: true });
}

function positionOn({ cib, database }: Recovery, node: string): Position | undefined {
  const announcement = parseAnnouncement(attributesOn(cib, node).get(`${database.resource}-position`) ?? '');
  return typeof announcement === 'object' ? announcement : undefined;
}

/** Where the data on a node ends. A server publishes that while it has no primary to follow. */
export function endOfData(recovery: Recovery, node: string): string | undefined {
  const [{ cib }, { resource, protocol }] = [recovery, recovery.database];
  if (protocol === 'assignment') {
    const end = attributesOn(cib, node).get(`${resource}-data-end`);
    return end && printable(end);
  }
  const position = positionOn(recovery, node);
  if (position === undefined) return undefined;
  const place = `offset ${position.offset} of term ${position.term}`;
  const currentAt = new Date(Number(attributesOn(cib, node).get(`${resource}-current-at`)));
  return Number.isNaN(currentAt.getTime())
    ? place
    : `${place}, and was last current at ${currentAt.toISOString().replace('T', ' ').slice(0, 19)} UTC`;
}

/** How far a server of the replication core is known to be behind. A primary that has not answered has probably written more. */
function describeGap(recovery: Recovery, record: CopyRecord): readonly string[] {
  const { cib, database, node } = recovery;
  const own = positionOn(recovery, node);
  if (database.protocol !== 'election' || own === undefined) return [];
  const { term, floor, members } = replicationRecordOf(record);
  const [last] = members;
  if (last === undefined) return [];
  const reached = `The last primary, ${last}, had reached at least offset ${floor} of term ${term}.`;
  if (own.term === 0)
    return [
      reached,
      own.offset === 0 ? `${node} has no data at all.` : `No recent primary has written the data on ${node}.`,
    ];
  const others = cib.configuration.nodes.flatMap(({ name }) => positionOn(recovery, name) ?? []);
  const gap = Math.max(floor, ...others.filter((one) => one.term >= own.term).map(({ offset }) => offset)) - own.offset;
  const absent = members.filter((name) => positionOn(recovery, name) === undefined);
  const agent = allPrimitives(cib.configuration.resources).find(({ id }) => id === database.resource)?.agent;
  const unit = Object.values(databaseKinds).find((kind) => kind.agent === agent?.type)?.offsetUnit;
  return [
    ...(own.term < term || own.offset < floor ? [reached] : []),
    ...(gap > 0 && unit !== undefined ? [`${node} lacks at least ${counted(gap, unit)}.`] : []),
    ...(absent.length > 0 ? [`How much more there is on ${listed(absent)} is unknown.`] : []),
  ];
}

/** @throws SystoleError if no server may be promoted now, whatever its data. */
export function refusePromotion(recovery: Recovery): void {
  const { report, database, node } = recovery;
  const primary = primaryOf(recovery.report, database.resource);
  const lost = report.nodes.filter(({ unclean }) => unclean === true).map(({ name }) => name);
  if (primary !== undefined && lost.includes(primary))
    throw refused(`${primary} may still be the primary, because it has not been fenced yet; see: systole status`);
  if (primary !== undefined)
    throw refused(
      `${primary} is the primary; for a switchover, run: ${sh`systole service move ${database.name} ${node}`}`,
    );
  if (!report.quorate)
    throw new SystoleError(
      'noQuorum',
      `${report.node} has no quorum; to continue without the other nodes, see: systole status`,
    );
  const { copies } = copyRecordOf(recovery.cib, database.resource);
  const unfenced = lost.find((one) => Object.hasOwn(copies, one));
  if (unfenced !== undefined)
    throw refused(
      `${unfenced} may still be running; power it off, then run: ${sh`systole node clearstate ${unfenced}`}`,
    );
  refuseIfHeldBack(recovery);
}

function describeLoss(recovery: Recovery, record: CopyRecord): string {
  const { cib, database, node } = recovery;
  const end = endOfData(recovery, node);
  if (isStopped(database))
    return `${database.name} will start with the data that is on ${node}. Every write that ${node} lacks will be lost, even if it was acknowledged.`;
  if (end === undefined)
    throw refused(
      `the server on ${node} is not running, or has not loaded its data; for the cause, see: systole status`,
    );
  return [
    `The data on ${node} ends at ${end}.`,
    'Every later write will be lost, even if it was acknowledged.',
    ...describeGap(recovery, record),
    ...cib.configuration.nodes.flatMap(({ name }) => {
      const other = name === node ? undefined : endOfData(recovery, name);
      return other === undefined ? [] : `The data on ${name} ends at ${other}.`;
    }),
  ].join(' ');
}

/** @throws SystoleError if the promotion is not possible, or not needed. */
export function planPromotion(recovery: Recovery): RecoveryPlan {
  const { cib, database, node } = recovery;
  refusePromotion(recovery);
  const before = copyRecordOf(cib, database.resource);
  const loss = describeLoss(recovery, before);
  if (database.protocol === 'election')
    return {
      record: withPromotion(before, node),
      consequences: `${loss} The other nodes then copy the data of ${node}, and keep their own beside it.`,
    };
  const others = (database.parameters.get('node_list')?.match(/\S+/gu) ?? []).filter((one) => one !== node);
  const held = others.reduce((record, one) => withCopyState(record, one, 'held'), withoutCopy(before, node));
  return {
    record: withPromotion(held, node),
    consequences: `${loss} The data on ${listed(others)} stays as it is until you run: ${sh`systole service rejoin ${database.name}`} NODE`,
  };
}

/** @throws SystoleError if that could destroy the only current data. */
export function planRejoin(recovery: Recovery): RecoveryPlan {
  const { cib, database, node } = recovery;
  const { name, resource, protocol, parameters } = database;
  const [record, primary] = [copyRecordOf(cib, resource), primaryOf(recovery.report, database.resource)];
  if (primary === node) throw refused(`${node} is the primary of ${name}, and only a standby can rejoin`);
  if (primary === undefined || record.copies[primary] !== 'primary')
    throw refused(`no other node is running as the primary, so ${node} may have the only current data`);
  refuseIfHeldBack(recovery);
  if (protocol === 'election' && serverRow(recovery.report, resource, node) === undefined)
    throw refused(`the server of ${name} is not running on ${node}; for the cause, see: systole status`);
  // Only for feature set 16, whose servers ignore the request.
  if (protocol === 'election' && cib.status.copies === undefined)
    throw refused('this command is available once all nodes have been upgraded, and have been online together');
  const isLastStandby = currentCopies(record).join() === [primary, node].join();
  const isStrict = Object.values(databaseKinds).some(
    ({ options }) => parseBoolean(parameters.get(String(options['strict'])) ?? '') === true,
  );
  return {
    record: withRejoin(protocol === 'assignment' ? withoutCopy(record, node) : record, node),
    consequences: [
      `The data of ${name} on ${node} will be replaced with a copy from ${primary}.`,
      protocol === 'assignment'
        ? 'Old data that the primary may lack is kept beside it if the disk has room.'
        : 'The old data is kept beside it.',
      `Writes that only ${node} has will not be in the database.`,
      ...(isLastStandby
        ? [`Until the copy is complete, ${name} may be unable to ${isStrict ? 'accept writes' : 'fail over'}.`]
        : []),
    ].join(' '),
  };
}
