/** Keeps this node at the current files and release of each service, and publishes what it has. */
import { access, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeptVersion, NewVersion, NewVersionRequest } from '@systole/api';
import { type Cib, type Drift, echoesIn, versionsOf, withoutCredentials, withQuorum } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { ignoreCodes, printable } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { archiveDirectory } from '@systole/machine/versions/archives';
import { changeStamp } from '@systole/machine/versions/change-stamp';
import { sharesData } from '@systole/services/keeper/kept-data';
import { type InstalledVersions, NodeKeeper, type View, type Work } from '@systole/services/keeper/node-keeper';
import { type ActionResult, changesMachine } from '@systole/services/keeper/version-keeper';
import { rolloutsIn } from '@systole/services/versions/rollouts';
import type { Backend } from '../../http/request/backend.ts';
import type { PeriodicCheck } from '../runtime/periodic-check.ts';
import { loadOptionalFile } from '../storage/optional-file.ts';
import { type ActionParts, perform } from './version-actions.ts';
import { VersionMaker } from './version-maker.ts';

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
/** How long the first report, and the end of a release's command, wait for a comparison of the files. A disk may hang. */
const comparisonWaitMs = 10_000;
/** A problem is stored in the CIB. */
const problemCharactersMax = 1000;

interface HostParts extends ActionParts, Pick<Backend, 'now' | 'record'> {
  readonly state: string;
}

export class VersionHost {
  readonly #parts: HostParts;
  readonly #path: string;
  readonly #maker: VersionMaker;
  #keeper: NodeKeeper;
  #saved = '';
  #saving: Promise<unknown> = Promise.resolve();
  /** The CIB and the quorum for which there is nothing to do. */
  #settled: { readonly cib: Cib; readonly quorum: string } | undefined;
  #decided: { readonly cib: Cib; readonly at: number; readonly tookMs: number } | undefined;
  #isPublishing = false;
  #isInspecting = false;
  /** A node that has booted without its files must not report that it has them. */
  #firstComparison: 'due' | 'begun' | 'done' = 'due';
  #comparing: Promise<unknown> = Promise.resolve();
  /** The services of one procedure may share a path, so their trials write one after another. */
  #writing: Promise<unknown> = Promise.resolve();
  /** By version of files, that one and the earlier ones that are kept with it. */
  readonly #kept = new Map<string, readonly KeptVersion[]>();
  #hasArchives = true;
  #lastFailure = '';
  /** By service, the files as they were last compared. */
  readonly #compared = new Map<
    string,
    { readonly version: string; readonly roots: readonly string[]; readonly stamp: string; readonly differs: boolean }
  >();

  private constructor(parts: HostParts) {
    this.#parts = parts;
    this.#maker = new VersionMaker(parts);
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
  create(request: NewVersionRequest): Promise<NewVersion> {
    this.#hasArchives = true;
    return this.#maker.create(request);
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
    if (this.#firstComparison === 'due') void this.#compareFirst();
    if (this.#firstComparison !== 'done') return;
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
    const changesDisk = changesMachine(work.action);
    let result: ActionResult;
    this.#hasArchives = true;
    try {
      if (changesDisk) await this.#save();
      result = await this.#act(work);
    } catch (error) {
      result = { problem: (error as Error).message };
    }
    if (result.problem !== undefined) {
      const masked = withoutCredentials(result.problem, echoesIn(this.#parts.node.cib.configuration));
      result = { ...result, problem: printable(masked).slice(0, problemCharactersMax) };
    }
    if (changesDisk && work.kind === 'release') await this.#compareNow(work);
    this.#keeper.finish(work, result, this.#view);
    if (changesDisk || result.problem !== undefined) this.#log(work, result);
    this.#settled = undefined;
    this.#update();
    if (changesDisk && work.kind === 'files') await this.#compareAll();
  }

  #act(work: Work): Promise<ActionResult> {
    const { kind, action } = work;
    const { cib } = this.#parts.node;
    // What another node's instance writes to shared data would count as a change by the deploy.
    const files = this.#keeper
      .filesAtRest(cib, work)
      .flatMap(({ service, version }) => (sharesData(cib.configuration, service) ? [] : version));
    const act = (): Promise<ActionResult> => perform(this.#parts, work, files);
    if (kind !== 'files' || !(action.type === 'undo' || (action.type === 'install' && action.isTrial))) return act();
    const writing = this.#writing.then(act);
    this.#writing = Promise.allSettled([writing]);
    return writing;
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
        `${{ undo: 'undid', once: 'ran --once for' }[type as string] ?? 'installed'} ${what}${copies}`,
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
    await this.#compareAll();
    for (const { service, saved } of this.#keeper.filesAtRest(this.#parts.node.cib)) {
      const isDeleted =
        saved &&
        (await access(saved.directory).then(
          () => false,
          () => true,
        ));
      if (isDeleted === true) this.#keeper.forgetSaved(service);
    }
    await this.#deleteUnneeded().catch((error: unknown) => this.#failed(error));
    await this.#maker.adopt(() => this.#view).catch((error: unknown) => this.#failed(error));
    this.#isInspecting = false;
    this.#settled = undefined;
    this.#update();
  }

  async #compareFirst(): Promise<void> {
    this.#firstComparison = 'begun';
    await this.#compareNow();
    this.#firstComparison = 'done';
    this.#update();
  }

  #compareNow(ending?: Work): Promise<unknown> {
    return Promise.race([this.#compareAll(ending), sleep(comparisonWaitMs, undefined, { ref: false })]);
  }

  /** One at a time, so that the latest result counts. The end of a release's command explains changes that were seen before it. */
  #compareAll(ending?: Work): Promise<unknown> {
    const compare = async (): Promise<void> => {
      for (const { service, version } of this.#keeper.filesAtRest(this.#parts.node.cib, ending)) {
        if (ending !== undefined && this.#compared.get(service)?.differs === true) this.#compared.delete(service);
        await this.#compare(service, version).catch((error: unknown) => this.#failed(error));
      }
      this.#settled = undefined;
    };
    return (this.#comparing = this.#comparing.then(compare));
  }

  /** A comparison needs a process, so it waits for a sign of change. One that has overlapped with a change is repeated. */
  async #compare(service: string, version: string): Promise<void> {
    const { roots = [], ...last } = this.#compared.get(service) ?? { version: '', stamp: '' };
    const stamp = await changeStamp(roots);
    if (last.version === version && last.stamp === stamp) return;
    const { roots: compared, ...drift } = await this.#parts.tasks.query<Drift & { readonly roots: readonly string[] }>({
      name: 'version-drift',
      input: { version },
    });
    this.#compared.set(service, { version, roots: compared, stamp, differs: drift.drift !== undefined });
    this.#keeper.noteDrift(service, version, drift);
  }

  /** Only a member with quorum knows which versions are current, and only their archives name the earlier ones. */
  async #deleteUnneeded(): Promise<void> {
    const { node, state, wall, tasks } = this.#parts;
    const names = (await readdir(archiveDirectory(state)).catch(ignoreCodes('ENOENT'))) ?? [];
    this.#hasArchives = names.length > 0;
    const currentFiles = (): readonly string[] =>
      [...versionsOf(node.cib.configuration).values()].flatMap(({ files }) => files ?? []);
    for (const version of this.#kept.keys()) if (!currentFiles().includes(version)) this.#kept.delete(version);
    const isKept = (version: string): boolean =>
      this.#keeper.needed(node.cib).has(version) ||
      this.#kept.values().some((all) => all.some((one) => one.version === version));
    for (const name of names) {
      const [[version = ''], path] = [name.split('.'), join(archiveDirectory(state), name)];
      if (isKept(version) || wall() - (await stat(path)).mtimeMs <= archiveKeptMs) continue;
      for (const current of currentFiles().filter((one) => names.includes(one) && !this.#kept.has(one)))
        this.#kept.set(current, await tasks.query({ name: 'version-kept', input: { version: current } }));
      const { quorum, isAgreed } = node.controller.state;
      const isKnown = quorum === 'held' && isAgreed && currentFiles().every((one) => this.#kept.has(one));
      if (isKnown && !isKept(version)) await rm(path, { force: true });
    }
  }
}
