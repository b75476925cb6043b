/**
 * Replicates the cluster-wide settings. Each node's copy is its configuration file, and has a revision that every agreed
 * change raises. Members announce their settings when one joins and after every change. A member that learns of a newer
 * revision rewrites its file, so a node that was offline, or was interrupted during a change, catches up by itself.
 *
 * An acknowledged change is never lost. It is on all members of a quorate view; every later quorate view includes one of
 * them, and a member applies a change only on top of the newest revision that has been announced.
 *
 * Editing a file by hand does not raise its revision, so the edit stays on that node.
 */
import type { SharedSettings } from '@systole/api';
import { compareRanks } from '@systole/crm';
import type { Report } from '@systole/kernel';
import type { Timing } from '@systole/messaging';
import type { FileStep, NodeEffect, NodeInput, SettingsRevision } from '../context/contract.ts';

type ChangeFile = Extract<NodeEffect, { type: 'changeFile' }>;
type FileChanged = Extract<NodeInput, { type: 'fileChanged' }>;

export interface Announcement {
  readonly type: 'settings';
  readonly revision: SettingsRevision;
  readonly settings: SharedSettings;
  /** The timing in effect, with the profile's defaults. */
  readonly timing: Timing;
  /** Why this member cannot adopt a newer revision. */
  readonly problem?: string;
}

export type ReplicaEffect =
  | ChangeFile
  | { readonly type: 'announce'; readonly announcement: Announcement }
  /** A step of an agreed change ends without touching the file. */
  | { readonly type: 'skipped'; readonly id: string; readonly step: FileStep; readonly problem: string }
  /** The newest settings list these nodes. This must take effect before they are on disk. */
  | { readonly type: 'expectNodes'; readonly nodes: readonly string[] }
  | Report;

interface ReplicaParts {
  readonly self: string;
  readonly timing: () => Timing;
  /** The term of a change in this view, if another partition may be acting too. */
  readonly contestedTerm: () => number | undefined;
  /** Why this node must not switch between these settings now, if it must not. */
  readonly refusal: (before: SharedSettings, after: SharedSettings) => string | undefined;
}

/** The revision of a file that no agreed change has touched. */
export const firstRevision: SettingsRevision = { view: 0, count: 0 };

export const isNewer = (a: SettingsRevision, b: SettingsRevision): boolean =>
  (compareRanks({ ...a, lineage: a.view }, { ...b, lineage: b.view }) || a.count - b.count) > 0;

export function isRevision(value: unknown): value is SettingsRevision {
  const { term = 0, view, count } = (value ?? {}) as Partial<SettingsRevision>;
  return [term, view, count].every((part) => Number.isSafeInteger(part));
}

/** Validates the shape of a message. The settings themselves are validated as part of the file that they result in. */
export function readAnnouncement(message: unknown): Announcement | undefined {
  const { type, revision, settings, timing } = (message ?? {}) as Partial<Announcement>;
  const hasLinks =
    Array.isArray(settings?.links) && settings.links.every((link?: { id?: unknown }) => Number.isInteger(link?.id));
  const hasTiming = [timing?.heartbeatMs, timing?.suspectMs, timing?.suspectMaxMs].every((ms) => Number.isFinite(ms));
  const isWhole = isRevision(revision) && isNodeList(settings?.nodes) && hasLinks && hasTiming;
  return type === 'settings' && isWhole ? (message as Announcement) : undefined;
}

export const isNodeList = (value: unknown): boolean =>
  Array.isArray(value) && value.every((node) => typeof node === 'string');

export const adoptionId = 'adoption';

export class SettingsReplica {
  readonly #parts: ReplicaParts;
  #revision: SettingsRevision;
  #settings: SharedSettings | undefined;
  #problem: string | undefined;
  /** The last announcement of every node, including this one and former members. */
  readonly #announced = new Map<string, Announcement>();
  #newest: Announcement | undefined;
  /** The revision of the last agreed change, whether or not this node could apply it. */
  #issued: SettingsRevision = firstRevision;
  #view = 0;
  /** Whether all members have received this node's current announcement. */
  #isAnnounced = false;
  /** The host gets one step at a time, because each must see the result of the previous one. */
  readonly #waitingChecks: ChangeFile[] = [];
  #running: ChangeFile | undefined;
  /** The change that was last written to the file, which is the only one that the host can undo. */
  #undoable: string | undefined;
  /** A failed adoption is repeated only after `retry`. */
  #mayAdopt = true;

  constructor(parts: ReplicaParts, settings: SharedSettings | undefined, revision = firstRevision) {
    this.#parts = parts;
    this.#settings = settings;
    this.#revision = revision;
  }

  get revision(): SettingsRevision {
    return this.#revision;
  }

  get settings(): SharedSettings | undefined {
    return this.#settings;
  }

  get isOutdated(): boolean {
    return this.#newest !== undefined && isNewer(this.#newest.revision, this.#revision);
  }

  /** False once an adoption has failed. That is reported, and must not keep the cluster from accepting changes. */
  get isCatchingUp(): boolean {
    return this.isOutdated && this.#problem === undefined;
  }

  announcementOf(node: string): Announcement | undefined {
    return this.#announced.get(node);
  }

  /** A view that has only lost members needs no announcement, which keeps the failover path free of them. */
  viewActive(number: number, hasNewMembers: boolean): readonly ReplicaEffect[] {
    this.#view = number;
    return hasNewMembers || !this.#isAnnounced ? this.#announce() : [];
  }

  delivered(from: string, announcement: Announcement): readonly ReplicaEffect[] {
    const { revision, settings, problem } = announcement;
    this.#announced.set(from, announcement);
    if (from === this.#parts.self) this.#isAnnounced = !isNewer(this.#revision, revision) && problem === this.#problem;
    if (!isNewer(revision, this.#newest?.revision ?? firstRevision)) return [];
    this.#newest = announcement;
    if (!this.isOutdated) return [];
    this.#mayAdopt = true;
    return [{ type: 'expectNodes', nodes: settings.nodes }, ...this.#runNext()];
  }

  /** Starts a step of an agreed change. All members call this at the same point in the message order. */
  run(step: ChangeFile): readonly ReplicaEffect[] {
    if (step.step === 'check') {
      this.#waitingChecks.push(step);
      return this.#runNext();
    }
    const revision = this.#nextRevision();
    const canRun = step.step === 'undo' ? this.#undoable === step.id : !this.isOutdated;
    if (!canRun || this.#running !== undefined) return [this.#skipped(step)];
    this.#running = { ...step, revision };
    return [this.#running];
  }

  /** Takes the host's result of the running step. */
  finished({ shared, problem }: FileChanged): readonly ReplicaEffect[] {
    const { id, revision, change } = this.#running ?? {};
    this.#running = undefined;
    const effects: ReplicaEffect[] = [];
    if (shared !== undefined && revision !== undefined) {
      [this.#settings, this.#revision, this.#undoable] = [shared, revision, id];
      this.#problem = undefined;
      if (change?.type === 'adopt') {
        const { source } = change.settings;
        const text = `updated the configuration file with the newer cluster settings of ${source}`;
        effects.push({ type: 'report', level: 'info', event: 'settings.updated', text, fields: { source } });
      }
      effects.push(...this.#announce());
    } else if (id === adoptionId) effects.push(...this.#adoptionFailed(problem ?? 'unknown error'));
    return [...effects, ...this.#runNext()];
  }

  retry(): readonly ReplicaEffect[] {
    this.#mayAdopt = true;
    return this.#runNext();
  }

  /** View numbers can restart after a loss of data, so the result is also newer than every known revision. */
  #nextRevision(): SettingsRevision {
    const term = this.#parts.contestedTerm();
    const known = [
      this.#issued,
      this.#revision,
      this.#newest?.revision ?? firstRevision,
      { ...(term === undefined ? {} : { term }), view: this.#view, count: 0 },
    ];
    const last = known.reduce((newest, one) => (isNewer(one, newest) ? one : newest));
    this.#issued = { ...last, count: last.count + 1 };
    return this.#issued;
  }

  #runNext(): readonly ReplicaEffect[] {
    if (this.#running !== undefined) return [];
    if (this.isOutdated && this.#mayAdopt) return this.#adopt();
    if (this.isOutdated) return this.#waitingChecks.splice(0).map((check) => this.#skipped(check));
    this.#running = this.#waitingChecks.shift();
    return this.#running === undefined ? [] : [this.#running];
  }

  #skipped({ id, step }: ChangeFile): ReplicaEffect {
    const problem =
      this.#problem === undefined
        ? 'an earlier change of the cluster settings is still being saved; try again'
        : `an earlier change of the cluster settings could not be saved: ${this.#problem}`;
    return { type: 'skipped', id, step, problem };
  }

  #adopt(): readonly ReplicaEffect[] {
    if (this.#newest === undefined) return [];
    const { revision, settings } = this.#newest;
    const refusal = this.#settings && this.#parts.refusal(this.#settings, settings);
    if (refusal !== undefined) return [...this.#adoptionFailed(refusal), ...this.#runNext()];
    const change = { type: 'adopt', settings } as const;
    this.#running = { type: 'changeFile', id: adoptionId, step: 'apply', change, revision };
    return [this.#running];
  }

  #adoptionFailed(problem: string): readonly ReplicaEffect[] {
    this.#mayAdopt = false;
    if (problem === this.#problem) return [];
    this.#problem = problem;
    const text = `cannot update the configuration file with the newer cluster settings: ${problem}`;
    return [{ type: 'report', level: 'error', event: 'settings.outdated', text, fields: {} }, ...this.#announce()];
  }

  #announce(): readonly ReplicaEffect[] {
    if (this.#settings === undefined) return [];
    this.#isAnnounced = false;
    const own = { revision: this.#revision, settings: this.#settings, timing: this.#parts.timing() };
    const problem = this.#problem === undefined ? {} : { problem: this.#problem };
    return [{ type: 'announce', announcement: { type: 'settings', ...own, ...problem } }];
  }
}
