/** The steps of `service restore --replace`. The data is restored while the service still runs, so the outage lasts only for the exchange. */
import {
  attributesOn,
  awaitingRestoreMetaName,
  type BackupReport,
  type Cib,
  copyKeepersOf,
  copyRecordOf,
  nodeFacts,
  readFact,
  resourceIdOf,
  withCopyRecord,
  withCopyState,
  withoutCopy,
  withPromotion,
  withRejoin,
} from '@systole/cib';
import { defined, listed, sh } from '@systole/kernel';
import { startService, stopService } from '@systole/language/edits/service';
import { withValue } from '@systole/language/model/values';
import { observedRows } from '@systole/pe';
import type { Restoration } from '@systole/procedures/backup-task';
import {
  announced,
  areStopped,
  done,
  editing,
  isSettled,
  type Situation,
  type Step,
} from '@systole/procedures/driven-steps';
import type { Preparation } from '@systole/procedures/preparation-task';
import { stateOf } from '@systole/procedures/services';
import { membersOf } from '../preparation.ts';
import type { ServiceMemory, ServiceStep } from './memory.ts';
import { isServing } from './serving.ts';

export interface RestoredService {
  readonly name: string;
  readonly primitives: readonly string[];
}

export interface ServiceRestore {
  readonly restoration: Restoration;
  /** It gets the data. */
  readonly node: string;
  readonly preparation?: Preparation;
  /** The other nodes of a database. */
  readonly standbys: readonly string[];
  readonly addresses: readonly string[];
  readonly service: RestoredService;
  readonly wasStopped: boolean;
  /** The services that need it, and are meant to run. */
  readonly dependents: readonly RestoredService[];
}

/** After this time, the status reports the restore as stalled. It continues. */
const restoreTimeoutMs = 6 * 3_600_000;
/** Saving, or loading, a large data set. */
const serviceTimeoutMs = 900_000;
/** A location that is slow must not hold up the restore for long. */
const uploadTimeoutMs = 60_000;
/** The cluster has planned with the latest edit by then. */
const settledMs = 5000;

const isRunning = (situation: Situation, { primitives }: RestoredService): boolean => {
  const rows = observedRows(stateOf(situation.cib, situation.present));
  const runs = (primitive: string): boolean =>
    rows.some(
      ({ id, role, failed }) => resourceIdOf(id) === primitive && ['Started', 'Promoted'].includes(role) && !failed,
    );
  return isSettled(situation, primitives) && primitives.every(runs);
};

/** A service that does not start is no reason to keep the turn. */
const awaitingDependent = (service: RestoredService): Step => ({
  text: `starting ${service.name}`,
  isAnnounced: true,
  timeoutMs: serviceTimeoutMs,
  decide: (round) => {
    if (isRunning(round, service)) return done;
    const hasGivenUp = round.isOverdue || (isSettled(round, service.primitives) && round.lasted('settled') > settledMs);
    return hasGivenUp
      ? { ...done, warnings: [`${service.name} has not started again; see "systole status"`] }
      : undefined;
  },
});

/** Whether the report has the changes up to this second, or more uploads would not make them restorable. */
export const hasUploaded = ({ periods, needsBackup }: BackupReport, until: number): boolean =>
  needsBackup === 'first' || needsBackup === 'gap' || periods.some(({ to }) => to >= until);

/** Keeps the time just before the restore restorable. The database may be broken, so a failure is only a warning. */
const uploadingLastChanges = ({ target }: Restoration, node: string): ServiceStep => ({
  text: `uploading the last changes of ${target.service}`,
  // The time is compared with that of its uploads.
  node,
  timeoutMs: uploadTimeoutMs,
  decide: ({ cib, present, memory: { upload }, isOverdue }) => {
    const { service, resource } = target;
    if (!membersOf(cib, resource).some((one) => one.node === node && one.role === 'primary')) return done;
    const report = readFact(attributesOn(cib, node), nodeFacts.backup, service);
    if (upload === undefined)
      return { isDone: false, memory: { upload: { service, until: Math.ceil(present.now / 1000) } } };
    if (report !== undefined && hasUploaded(report, upload.until)) return done;
    if (report?.problem === undefined && !isOverdue) return undefined;
    const cause = report?.problem ?? 'it has timed out';
    return {
      ...done,
      warnings: [`the last changes of ${service} are only in the kept data, because their upload has failed: ${cause}`],
    };
  },
});

/** The restored data is older than every other copy, so only a request makes it the primary's. */
function withRestoredPrimary(cib: Cib, { restoration, node, standbys }: ServiceRestore): Cib {
  const { resource } = restoration.target;
  const [protocol, before] = [copyKeepersOf(cib.configuration).get(resource), copyRecordOf(cib, resource)];
  if (protocol === undefined) return cib;
  const held = standbys.reduce((record, one) => withCopyState(record, one, 'held'), withoutCopy(before, node));
  return withCopyRecord(cib, resource, withPromotion(protocol === 'election' ? before : held, node));
}

/** After an election, the standbys do this by themselves. */
function withRebuiltStandbys(cib: Cib, { restoration, standbys }: ServiceRestore): Cib {
  const { resource } = restoration.target;
  if (copyKeepersOf(cib.configuration).get(resource) !== 'assignment') return cib;
  const record = standbys.reduce(
    (before, one) => withRejoin(withoutCopy(before, one), one),
    copyRecordOf(cib, resource),
  );
  return withCopyRecord(cib, resource, record);
}

export function restoreSteps(input: ServiceRestore): readonly ServiceStep[] {
  const { restoration, node, preparation, addresses, service, wasStopped, dependents } = input;
  const [{ name }, { kind, resource }] = [service, restoration.target];
  const all = [...dependents, service];
  const starting = (services: readonly RestoredService[]) =>
    editing((draft) => services.forEach((one) => startService(draft, one.name)));
  const names = (services: readonly RestoredService[]): string => listed(services.map((one) => one.name));
  const [stopping, start] = [`stopping ${names(all)}`, `starting ${name} with the restored data`];
  const unmark = editing((draft) =>
    draft.update(withValue(draft.need(name), 'meta', awaitingRestoreMetaName, undefined)),
  );
  const stoppedNote = dependents.length === 0 ? '' : ` ${names(dependents)} may still be stopped.`;
  const remains = `The earlier data of ${name} is kept on ${node}. Fix the cause, run "systole cluster cancel", and repeat ${sh`systole service restore ${name} --replace`}.${stoppedNote}`;
  return [
    announced<ServiceMemory>({
      text: `restoring the data of ${name} beside the present data on ${node}`,
      node,
      task: { name: 'backup-stage', input: { ...restoration, ...defined({ preparation }) } },
      memoryOf: (result) => ({ restoredAt: (result as { readonly at: number }).at }),
      timeoutMs: restoreTimeoutMs,
      undo: [{ text: 'deleting the restored data', node, task: { name: 'backup-unstage', input: restoration } }],
    }),
    ...(kind === 'files' ? [] : [uploadingLastChanges(restoration, node)]),
    {
      text: stopping,
      edit: editing((draft) => all.forEach((one) => stopService(draft, one.name))),
      undo: [{ text: 'starting the services again', edit: starting(wasStopped ? dependents : all) }],
    },
    announced({
      text: stopping,
      until: (situation) =>
        areStopped(
          situation,
          all.flatMap(({ primitives }) => primitives),
        ),
      timeoutMs: serviceTimeoutMs,
    }),
    announced({
      text: `exchanging the data on ${node}`,
      node,
      task: { name: 'backup-install', input: restoration },
      timeoutMs: serviceTimeoutMs,
      remains,
    }),
    { text: start, edit: (cib) => unmark(starting([service])(withRestoredPrimary(cib, input))) },
    announced({
      text: start,
      until: (situation, procedure) =>
        kind === 'files'
          ? isRunning(situation, service)
          : isServing(situation, procedure, { resource, addresses }, node),
      timeoutMs: serviceTimeoutMs,
    }),
    { text: start, edit: (cib) => starting(dependents)(withRebuiltStandbys(cib, input)) },
    ...dependents.map(awaitingDependent),
  ];
}
