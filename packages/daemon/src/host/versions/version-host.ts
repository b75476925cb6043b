/** Keeps this node at the current files and release of each service, and publishes what it has. */
import { access, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { NewVersion, NewVersionRequest } from '@systole/api';
import { type Cib, echoesIn, type VersionReport, versionsOf, withoutCredentials, withQuorum } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { ignoreCodes, printable, SystoleError } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { archiveDirectory, packArchive, storeArchive, versionOf } from '@systole/machine/versions/archives';
import { changeStamp } from '@systole/machine/versions/change-stamp';
import { type InstalledVersions, NodeKeeper, type View, type Work } from '@systole/services/keeper/node-keeper';
import type { ActionResult } from '@systole/services/keeper/version-keeper';
import { rolloutsIn } from '@systole/services/versions/rollouts';
import type { Backend } from '../../http/request/backend.ts';
import type { PeriodicCheck } from '../runtime/periodic-check.ts';
import { loadOptionalFile } from '../storage/optional-file.ts';
import { type ActionParts, perform } from './version-actions.ts';

const format = 'systole-installed-versions/1';
/** A start may be waiting for the report. */
const tickMs = 100;
/** How often a decision that depends on the time is repeated. */
const timerMs = 1000;
/** The decisions may take a tenth of the daemon's time. */
const timeShare = 10;
/** How often the files are checked for local edits. */
const inspectEveryMs = 15_000;
/** An archive that nothing needs may be about to be published or restored. */
const archiveKeptMs = 3_600_000;
const createTimeoutMs = 100_000;
/** A problem is stored in the CIB. */
const problemCharactersMax = 1000;

interface HostParts extends ActionParts, Pick<Backend, 'now' | 'record'> {
  readonly state: string;
}

export class VersionHost {
  readonly #parts: HostParts;
  readonly #path: string;
  #keeper: NodeKeeper;
  #saved = '';
  #saving: Promise<unknown> = Promise.resolve();
  /** The CIB and the quorum for which there is nothing to do. */
  #settled: { readonly cib: Cib; readonly quorum: string } | undefined;
  #decided: { readonly cib: Cib; readonly at: number; readonly tookMs: number } | undefined;
  #isPublishing = false;
  #isInspecting = false;
  #hasArchives = true;
  #lastFailure = '';
  /** By service, the files as they were last compared. */
  readonly #compared = new Map<
    string,
    { readonly version: string; readonly roots: readonly string[]; readonly stamp: string }
  >();

  private constructor(parts: HostParts) {
    this.#parts = parts;
    this.#path = join(parts.state, 'installed-versions.json');
    this.#keeper = new NodeKeeper(parts.node.self, {});
  }

  /** Never fails. Without its record, the node installs the current versions again. */
  static async open(parts: HostParts): Promise<VersionHost> {
    const host = new VersionHost(parts);
    await loadOptionalFile({
      path: host.#path,
      format,
      accept: ({ installed }: { readonly installed: InstalledVersions }) =>
        void (host.#keeper = new NodeKeeper(parts.node.self, installed)),
      problem: (error) => host.#failed(error),
    });
    host.#saved = host.#record;
    return host;
  }

  get periodicChecks(): readonly PeriodicCheck[] {
    return [
      { intervalMs: tickMs, isNeeded: () => this.#isDue, run: () => this.#tick() },
      { intervalMs: inspectEveryMs, isNeeded: () => this.#hasArchives, run: () => void this.#inspect() },
    ];
  }

  /** @throws SystoleError `refused` if the files cannot be published. */
  async create({ name, files, release, isDryRun = false }: NewVersionRequest): Promise<NewVersion> {
    const { node, tasks, state } = this.#parts;
    this.#hasArchives = true;
    if (files !== undefined) {
      const input = { ...files, current: versionsOf(node.cib.configuration).get(name)?.files, isDryRun };
      return await tasks
        .query<NewVersion>({ name: 'version-create', input }, createTimeoutMs)
        .catch((error: unknown) => {
          throw new SystoleError('refused', `on ${node.self}, ${(error as Error).message}`);
        });
    }
    if (release === undefined) throw new SystoleError('invalid', 'specify files or a release');
    const bytes = packArchive({ release });
    if (!isDryRun) await storeArchive(state, bytes);
    return { version: versionOf(bytes), changes: [], warnings: [] };
  }

  get #record(): string {
    return JSON.stringify({ format, installed: this.#keeper.installed });
  }

  get #view(): View {
    const { node, now, wall, timeZone } = this.#parts;
    const cib = withQuorum(node.cib, node.controller.state.quorum === 'held');
    return { cib, present: { now: wall(), timeZone }, now: now() };
  }

  get #isDue(): boolean {
    const { cib, controller } = this.#parts.node;
    if (this.#settled?.cib === cib && this.#settled.quorum === controller.state.quorum) return false;
    return this.#keeper.isInUse || versionsOf(cib.configuration).size > 0 || rolloutsIn(cib).length > 0;
  }

  #tick(): void {
    const { cib, at = 0, tookMs = 0 } = this.#decided ?? {};
    const restMs = Math.max(timeShare * tookMs, cib === this.#parts.node.cib ? timerMs : 0);
    if (performance.now() - at >= restMs) this.#update();
  }

  #update(): void {
    const { node, request } = this.#parts;
    const { isAgreed, quorum } = node.controller.state;
    if (this.#isPublishing || !isAgreed || nodeState(node.cib, node.self)?.inCluster !== 'true') return;
    const began = performance.now();
    const { update, work, isSettled } = this.#keeper.decide(this.#view);
    this.#decided = { cib: node.cib, at: performance.now(), tookMs: performance.now() - began };
    this.#settled = isSettled ? { cib: node.cib, quorum } : undefined;
    for (const one of work) void this.#perform(one);
    if (work.length === 0) this.#save().catch((error: unknown) => this.#failed(error));
    if (update === undefined) return;
    this.#isPublishing = true;
    // If the report is refused, it still differs, and is sent again.
    void request(update).finally(() => (this.#isPublishing = false));
  }

  async #perform(work: Work): Promise<void> {
    const { type } = work.action;
    const changesDisk = type === 'install' || type === 'undo';
    let result: ActionResult;
    this.#hasArchives = true;
    try {
      if (changesDisk) await this.#save();
      result = await perform(this.#parts, work);
    } catch (error) {
      result = { problem: (error as Error).message };
    }
    if (result.problem !== undefined) {
      const masked = withoutCredentials(result.problem, echoesIn(this.#parts.node.cib.configuration));
      result = { problem: printable(masked).slice(0, problemCharactersMax) };
    }
    this.#keeper.finish(work, result, this.#view);
    if (changesDisk || result.problem !== undefined) this.#log(work, result);
    this.#settled = undefined;
    this.#update();
  }

  #log({ service, kind, action: { type, version } }: Work, { problem, saved }: ActionResult): void {
    const [{ record }, what, fields] = [
      this.#parts,
      `version ${version} of the ${kind} of ${service}`,
      { resource: service },
    ];
    const copies = saved === undefined ? '' : `; the replaced files are in ${saved.directory}`;
    if (problem === undefined)
      return record(
        'info',
        'service.versionInstalled',
        `${type === 'undo' ? 'undid' : 'installed'} ${what}${copies}`,
        fields,
      );
    if (this.#lastFailure !== what + problem) record('warn', 'service.versionFailed', `${what}: ${problem}`, fields);
    this.#lastFailure = what + problem;
  }

  /** Writes are sequential, and each has the latest record. */
  #save(): Promise<void> {
    const write = async (): Promise<void> => {
      const record = this.#record;
      if (record !== this.#saved) await replaceFile(this.#path, record, 0o600);
      this.#saved = record;
    };
    const saving = this.#saving.then(write);
    this.#saving = Promise.allSettled([saving]);
    return saving;
  }

  #failed(error: unknown): void {
    const { message } = error as Error;
    if (message !== this.#lastFailure)
      this.#parts.record('warn', 'service.versionFailed', `cannot keep the versions of services: ${message}`, {});
    this.#lastFailure = message;
  }

  async #inspect(): Promise<void> {
    if (this.#isInspecting) return;
    this.#isInspecting = true;
    for (const { service, version, saved } of this.#keeper.filesAtRest(this.#parts.node.cib)) {
      await this.#compare(service, version).catch((error: unknown) => this.#failed(error));
      const isDeleted =
        saved &&
        (await access(saved.directory).then(
          () => false,
          () => true,
        ));
      if (isDeleted === true) this.#keeper.forgetSaved(service);
    }
    await this.#deleteUnneeded().catch((error: unknown) => this.#failed(error));
    this.#isInspecting = false;
    this.#settled = undefined;
    this.#update();
  }

  /** A comparison needs a process, so it waits for a sign of change. One that has overlapped with a change is repeated. */
  async #compare(service: string, version: string): Promise<void> {
    const { roots = [], ...last } = this.#compared.get(service) ?? { version: '', stamp: '' };
    const stamp = await changeStamp(roots);
    if (last.version === version && last.stamp === stamp) return;
    const found = await this.#parts.tasks.query<{ roots: readonly string[]; drift?: VersionReport['drift'] }>({
      name: 'version-drift',
      input: { service, version },
    });
    this.#compared.set(service, { version, roots: found.roots, stamp });
    this.#keeper.noteDrift(service, version, found.drift);
  }

  /** Only a member with quorum knows which versions are current. */
  async #deleteUnneeded(): Promise<void> {
    const { node, state, wall } = this.#parts;
    const names = (await readdir(archiveDirectory(state)).catch(ignoreCodes('ENOENT'))) ?? [];
    this.#hasArchives = names.length > 0;
    for (const name of names) {
      const { quorum, isAgreed } = node.controller.state;
      if (quorum !== 'held' || !isAgreed || this.#keeper.needed(node.cib).has(name.split('.')[0] ?? '')) continue;
      const path = join(archiveDirectory(state), name);
      if (wall() - (await stat(path)).mtimeMs > archiveKeptMs) await rm(path, { force: true });
    }
  }
}
