/** Runs this node's uploads: the changes of each service that is active here, and on the DC the cluster's own backup. */
import { access } from 'node:fs/promises';
import {
  attributesOn,
  type BackupReport,
  type Cib,
  type Configuration,
  factUpdate,
  nodeFacts,
  proceduresIn,
  readFact,
  stated,
  statedFor,
} from '@systole/cib';
import { backupSlotName, type BackupTarget } from '@systole/procedures/backup-task';
import type { BackupTask } from '@systole/procedures/task';
import { backupTargets, isUploadAwaited, latestReport, sourceOf } from '@systole/services/backups/targets';
import { databaseServers, membersOf } from '@systole/services/preparation';
import type { Backend } from '../../http/request/backend.ts';

/** With the time that an upload takes, this keeps the loss below a minute. */
const uploadEveryMs = 30_000;
/** A long upload of PostgreSQL's WAL continues where it has ended. */
const uploadTimeoutMs = 1_800_000;
const clusterMs = { afterChange: 20_000, afterFailure: 60_000, unchanged: 86_400_000 };
/** A problem is stored in the CIB. */
const problemCharactersMax = 400;

export interface UploaderParts extends Pick<Backend, 'node' | 'now' | 'request' | 'record'> {
  /** Tasks with the same lock take turns. */
  readonly run: (task: BackupTask, lock: string, timeoutMs: number, signal: AbortSignal) => Promise<unknown>;
  /** The command line that runs `systole` for this node. */
  readonly shell: readonly string[];
}

interface Work {
  /** It is repeated immediately if this changes. */
  readonly key: string;
  readonly startedAt: number;
  readonly controller: AbortController;
  done: Promise<unknown> | undefined;
}

export const problemOf = (error: unknown): string => (error as Error).message.slice(0, problemCharactersMax);

export class Uploader {
  readonly #parts: UploaderParts;
  /** By service. */
  readonly #work = new Map<string, Work>();
  readonly #reports = new Map<string, BackupReport>();
  /** By location. */
  readonly #saved = new Map<
    string,
    { readonly configuration: Configuration; readonly at: number; readonly problem?: string }
  >();
  /** The PostgreSQL servers that may have a replication slot which they no longer need, by primitive. */
  readonly #servers = new Map<string, BackupTarget['parameters']>();
  #checkedIn: Configuration | undefined;
  #checkAgainAt = 0;
  readonly #busy = new Set<'cluster' | 'release' | 'publish'>();

  constructor(parts: UploaderParts) {
    this.#parts = parts;
  }

  get isNeeded(): boolean {
    const { configuration } = this.#parts.node.cib;
    const mayHaveSlots =
      this.#checkedIn !== configuration && this.#servers.size + databaseServers(configuration).length > 0;
    return (
      mayHaveSlots || backupTargets(configuration).length + this.#work.size + this.#reports.size + this.#saved.size > 0
    );
  }

  reportOf(service: string): BackupReport | undefined {
    return this.#reports.get(service);
  }

  /** `isCurrent`: the node has quorum, and the cluster's CIB. */
  tend(isCurrent: boolean): void {
    const { cib, self } = this.#parts.node;
    const targets = backupTargets(cib.configuration);
    for (const [service, work] of this.#work) {
      const target = targets.find((one) => one.service === service);
      if (isCurrent && target !== undefined && this.#keyOf(cib, target) === work.key) continue;
      work.controller.abort();
      if (work.done === undefined) this.#work.delete(service);
    }
    if (!isCurrent) return;
    for (const [service, { location }] of this.#reports) {
      const target = targets.find((one) => one.service === service && one.location === location);
      if (target === undefined || this.#hasSuccessor(cib, target)) this.#reports.delete(service);
    }
    for (const target of targets) {
      const { startedAt = -Infinity, done } = this.#work.get(target.service) ?? {};
      const report = this.#reports.get(target.service);
      const isAwaited =
        report !== undefined && sourceOf(cib, target) === self && isUploadAwaited(cib, target.service, report);
      if (done === undefined && (isAwaited || this.#parts.now() >= startedAt + uploadEveryMs)) void this.#start(target);
    }
    this.#once('cluster', () => this.#saveCluster(cib, targets));
    this.#once('release', () => this.#releaseSlots(cib.configuration, targets));
    this.#once('publish', () => this.publish());
  }

  /** Uploads everything until now. @throws Error if that fails. */
  async uploadNow(target: BackupTarget): Promise<BackupReport> {
    const pending = (): Promise<unknown> | undefined => this.#work.get(target.service)?.done;
    while (pending() !== undefined) await pending();
    const report = await this.#start(target);
    if (report === undefined || report.problem !== undefined)
      throw new Error(report?.problem ?? 'the service has left this node');
    return report;
  }

  async publish(): Promise<void> {
    const { node, request } = this.#parts;
    const problems = [...this.#saved].flatMap(([location, { problem }]) =>
      problem === undefined ? [] : { location, problem },
    );
    const statements = [statedFor(nodeFacts.backup, this.#reports), stated(nodeFacts.clusterBackup, problems)];
    const update = factUpdate(node.cib, node.self, ...statements);
    // If it is refused, the reports still differ, and are sent again.
    if (update !== undefined) await request(update);
  }

  close(): void {
    for (const { controller } of this.#work.values()) controller.abort();
  }

  #once(name: 'cluster' | 'release' | 'publish', work: () => Promise<void>): void {
    if (this.#busy.has(name)) return;
    this.#busy.add(name);
    void work().finally(() => this.#busy.delete(name));
  }

  /** Until the next source has published a report, this node's is the only one that has the periods. */
  #hasSuccessor(cib: Cib, target: BackupTarget): boolean {
    const source = sourceOf(cib, target);
    if (source === undefined || source === this.#parts.node.self) return false;
    return readFact(attributesOn(cib, source), nodeFacts.backup, target.service) !== undefined;
  }

  /** Undefined if this node has nothing to do for the service. */
  #keyOf(cib: Cib, target: BackupTarget): string | undefined {
    const { self } = this.#parts.node;
    if (sourceOf(cib, target) === self) return `upload ${target.location}`;
    const isStandby = membersOf(cib, target.resource).some(({ node, role }) => node === self && role === 'standby');
    return isStandby && target.kind === 'postgresql' ? 'retain' : undefined;
  }

  #start(target: BackupTarget): Promise<BackupReport | undefined> {
    const { node, run, now } = this.#parts;
    const [{ service, location }, key] = [target, this.#keyOf(node.cib, target)];
    if (key === undefined) return Promise.resolve(undefined);
    const work: Work = { key, startedAt: now(), controller: new AbortController(), done: undefined };
    const { signal } = work.controller;
    const execute = (task: BackupTask): Promise<unknown> => run(task, `${service}-upload`, uploadTimeoutMs, signal);
    const upload = async (): Promise<BackupReport | undefined> => {
      const before = this.#reports.get(service);
      const report = await execute({ name: 'backup-archive', input: { target } }).then(
        (value) => value as BackupReport,
        (error: unknown) => ({
          location,
          periods: [],
          ...(before ?? latestReport(node.cib, target)),
          problem: problemOf(error),
        }),
      );
      if (signal.aborted) return undefined;
      this.#reports.set(service, report);
      this.#note(service, before, report);
      return report;
    };
    // A standby that is being copied has no server. If it lacks the slot after a failover, that is reported as a gap.
    const retain = (): Promise<undefined> =>
      execute({ name: 'backup-retain', input: { target, position: latestReport(node.cib, target)?.position } }).then(
        () => undefined,
        () => undefined,
      );
    const done = (key === 'retain' ? retain() : upload()).finally(() => (work.done = undefined));
    work.done = done;
    this.#work.set(service, work);
    return done;
  }

  #note(resource: string, before: BackupReport | undefined, { problem, needsBackup }: BackupReport): void {
    const { record } = this.#parts;
    if (problem !== undefined && problem !== before?.problem)
      record('warn', 'backup.error', `cannot upload the changes of ${resource}: ${problem}`, { resource });
    if (needsBackup === 'gap' && before?.needsBackup !== 'gap')
      record(
        'warn',
        'backup.gap',
        `the backups of ${resource} do not continue its log, so it needs a new full backup`,
        { resource },
      );
  }

  /** A procedure's intermediate configuration is not worth restoring. */
  async #saveCluster({ configuration, status }: Cib, targets: readonly BackupTarget[]): Promise<void> {
    const { node, run, now, shell } = this.#parts;
    const locations = Map.groupBy(node.controller.state.dc === node.self ? targets : [], ({ location }) => location);
    for (const location of this.#saved.keys()) if (!locations.has(location)) this.#saved.delete(location);
    for (const [location, users] of proceduresIn(status).length === 0 ? locations : []) {
      const last = this.#saved.get(location);
      const pauseMs =
        last?.problem === undefined
          ? clusterMs[last?.configuration === configuration ? 'unchanged' : 'afterChange']
          : clusterMs.afterFailure;
      if (now() < (last?.at ?? -Infinity) + pauseMs) continue;
      const input = { location, shell, keepMs: Math.max(...users.map(({ keepMs }) => keepMs)) };
      const outcome = await run(
        { name: 'backup-cluster', input },
        'cluster',
        uploadTimeoutMs,
        new AbortController().signal,
      ).then(
        () => ({}),
        (error: unknown) => ({ problem: problemOf(error) }),
      );
      this.#saved.set(location, { configuration, at: now(), ...outcome });
    }
  }

  /** This node may have been down when the backups of a database were turned off. */
  async #releaseSlots(configuration: Configuration, targets: readonly BackupTarget[]): Promise<void> {
    const { node, run, now, record } = this.#parts;
    if (this.#checkedIn === configuration || now() < this.#checkAgainAt) return;
    for (const { kind, resource, parameters } of databaseServers(configuration))
      if (kind === 'postgresql') this.#servers.set(resource, parameters);
    const isUsed = (data: string | undefined): boolean =>
      targets.some(
        ({ parameters }) =>
          parameters['pgdata'] === data && parameters['node_list']?.split(/\s+/u).includes(node.self) === true,
      );
    try {
      for (const [resource, parameters] of this.#servers) {
        if (isUsed(parameters['pgdata'])) continue;
        const [slot] = await Promise.allSettled([access(`${parameters['pgdata']}/pg_replslot/${backupSlotName}`)]);
        if (slot.status === 'fulfilled')
          await run(
            { name: 'backup-release', input: { parameters } },
            'release',
            uploadTimeoutMs,
            new AbortController().signal,
          );
        this.#servers.delete(resource);
      }
      this.#checkedIn = configuration;
    } catch (error) {
      this.#checkAgainAt = now() + clusterMs.afterFailure;
      record('warn', 'backup.error', `cannot drop the replication slot ${backupSlotName}: ${problemOf(error)}`, {});
    }
  }
}
