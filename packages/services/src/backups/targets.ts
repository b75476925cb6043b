/** The services that have backups, and the nodes that do the work. */
import {
  allPrimitives,
  attributesOn,
  awaitingRestoreMetaName,
  type BackupReport,
  type Cib,
  type Configuration,
  copyRecordOf,
  currentCopies,
  dataRecordsOf,
  nodeFacts,
  proceduresIn,
  readFact,
  servicesOfConfiguration,
  shellWords,
  traitsOf,
  unconditionalValues,
} from '@systole/cib';
import { parseDuration } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { progressOf } from '@systole/procedures/driven-record';
import { membersOf } from '../preparation.ts';
import type { ServiceMemory } from '../steps/memory.ts';
import { hasUploaded } from '../steps/restore.ts';
import { defaultKeep, parseLocation } from './location.ts';

function findTargets(configuration: Configuration): readonly BackupTarget[] {
  return configuration.resources.flatMap((top): readonly BackupTarget[] => {
    const meta = unconditionalValues(top.meta);
    const location = meta.get('backup')?.replace(/\/+$/u, '');
    if (location === undefined || !parseLocation(location).ok) return [];
    const service = servicesOfConfiguration(configuration).find(({ name }) => name === top.id);
    const server = allPrimitives([top]).find(({ id }) => id === service?.servers[0]);
    const keep = parseDuration(meta.get('backup-keep') ?? defaultKeep);
    if (service === undefined || server === undefined) return [];
    const kind = traitsOf(server.agent).database?.kind ?? 'files';
    const [named, replicated = []] = [shellWords(meta.get('backup-paths') ?? ''), service.volume?.directories];
    return [
      {
        service: service.name,
        kind,
        location,
        // An invalid value must not expire anything.
        keepMs: keep.ok ? keep.value : Number.MAX_SAFE_INTEGER,
        resource: server.id,
        parameters: kind === 'files' ? {} : Object.fromEntries(unconditionalValues(server.parameters)),
        paths: named.length > 0 ? named : replicated,
        mounts: [...replicated, ...(dataRecordsOf(configuration).get(server.id)?.mounts ?? [])],
      },
    ];
  });
}

const found = new WeakMap<Configuration, readonly BackupTarget[]>();

export const backupTargets = (configuration: Configuration): readonly BackupTarget[] =>
  found.getOrInsertComputed(configuration, findTargets);

/** The node that uploads the data. An isolated primary can still reach the location, so the record of current copies must name it too. */
export function sourceOf(cib: Cib, { kind, resource }: BackupTarget): string | undefined {
  const running = membersOf(cib, resource).filter(({ role }) => role !== undefined);
  if (kind === 'files') return running[0]?.node;
  const [recorded] = currentCopies(copyRecordOf(cib, resource));
  return running.find(({ node, role }) => role === 'primary' && node === recorded)?.node;
}

/** The node that tests a restore: a standby if there is one, and after a failure another node, which may have more room. */
export function testerOf(cib: Cib, target: BackupTarget, failedOn: string | undefined): string | undefined {
  const source = sourceOf(cib, target);
  const standbys = membersOf(cib, target.resource).flatMap(({ node, role }) =>
    role === 'standby' && node !== source ? node : [],
  );
  return standbys.length === 0 ? source : standbys[(standbys.indexOf(failedOn ?? '') + 1) % standbys.length];
}

/** The source's report. While there is none, the most recent one of any member. */
export function latestReport(cib: Cib, target: BackupTarget): BackupReport | undefined {
  const source = sourceOf(cib, target);
  const reports = membersOf(cib, target.resource).flatMap(({ node }) => {
    const report = readFact(attributesOn(cib, node), nodeFacts.backup, target.service);
    return report?.location === target.location ? { node, report, end: report.periods.at(-1)?.to ?? 0 } : [];
  });
  return (reports.find(({ node }) => node === source) ?? reports.toSorted((a, b) => b.end - a.end)[0])?.report;
}

/** Whether a restore is waiting for more than this report has, before it stops the service. */
export const isUploadAwaited = ({ status }: Cib, service: string, report: BackupReport): boolean =>
  report.problem === undefined &&
  proceduresIn(status).some((procedure) => {
    const { upload }: ServiceMemory = progressOf(procedure)?.memory ?? {};
    return upload?.service === service && !hasUploaded(report, upload.until);
  });

/** The services whose data `systole restore` has yet to restore. */
export const heldServices = ({ resources }: Configuration): readonly string[] =>
  resources.flatMap(({ id, meta }) => (unconditionalValues(meta).has(awaitingRestoreMetaName) ? id : []));
