/**
 * This node's copy of the CIB, with its recent configuration history. All members apply the same changes in the same
 * order, so their copies stay identical; a node that rejoins installs a full copy from a member. This class does no
 * I/O: its owner saves and sends the state.
 */
import { fail, ok, type Epoch, type Result } from '@systole/kernel';
import { emptyCib } from '../configuration/empty.ts';
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import { compareVersions, type CibVersion, formatVersion } from '../model/version.ts';
import { applyChange, type Change, type Conflict, diff, invertChange, touchesConfiguration } from './change.ts';
import { cibDigest } from './digest.ts';
import type { Origin } from './origin.ts';

/** Number of earlier configurations that can be restored. */
export const earlierConfigurationsMax = 100;

/** A history entry: who changed the configuration, when, and the change that undoes it. */
export interface ConfigurationRecord {
  /** The version that resulted from the change. */
  readonly version: CibVersion;
  /** In seconds, unlike other values of this type. */
  readonly at: Epoch;
  readonly user: string;
  /** The command that made the change, if any. */
  readonly command?: string;
  /** Read it with `originOf`. */
  readonly origin?: Origin;
  readonly inverse: Change;
}

/** The part of a replica that must be persisted. */
export interface ReplicaState {
  readonly cib: Cib;
  /** Oldest first. */
  readonly records: readonly ConfigurationRecord[];
}

/**
 * The changes in `ours` that `theirs` has never had, oldest first, excluding those made by the user `except`. The two
 * replicas may have diverged.
 */
export function changesMissingIn(
  theirs: ReplicaState,
  ours: ReplicaState,
  except?: string,
): readonly ConfigurationRecord[] {
  // A migration may have added the origin on one side only.
  const textOf = (record: ConfigurationRecord): string => JSON.stringify({ ...record, origin: undefined });
  const known = new Set(theirs.records.map(textOf));
  // If their history is full, changes older than its first record cannot be compared, so assume that both sides have
  // them.
  const kept = theirs.records.length < earlierConfigurationsMax ? 0 : (theirs.records[0]?.version.epoch ?? 0);
  return ours.records.filter(
    (record) => record.user !== except && record.version.epoch >= kept && !known.has(textOf(record)),
  );
}

export interface Author {
  readonly at: Epoch;
  readonly user: string;
  readonly command?: string;
  readonly origin?: Origin;
}

export class Replica {
  #state: ReplicaState;

  constructor(state: ReplicaState = { cib: emptyCib, records: [] }) {
    this.#state = state;
  }

  get cib(): Cib {
    return this.#state.cib;
  }

  get state(): ReplicaState {
    return this.#state;
  }

  /** Equal on two members if and only if their copies are equal. */
  digest(): string {
    return cibDigest(this.cib);
  }

  /** Applies the next change. If any edit conflicts, fails and changes nothing. */
  accept(change: Change, author: Author): Result<Cib, readonly Conflict[]> {
    const applied = applyChange(this.cib, change);
    if (!applied.ok) return applied;
    const records = touchesConfiguration(change)
      ? [
          ...this.#state.records.slice(1 - earlierConfigurationsMax),
          { version: applied.value.version, ...author, inverse: invertChange(change, applied.value.version) },
        ]
      : this.#state.records;
    this.#state = { cib: applied.value, records };
    return applied;
  }

  /**
   * Installs a full copy. An older copy is rejected unless `force` is set, which means that the quorate partition has
   * chosen it and the local changes were never acknowledged.
   */
  install(state: ReplicaState, options: { readonly force: boolean }): Result<Cib, string> {
    const [theirs, ours] = [state.cib.version, this.cib.version];
    if (compareVersions(theirs, ours) < 0 && !options.force) {
      return fail(`the offered CIB ${formatVersion(theirs)} is older than the local one, ${formatVersion(ours)}`);
    }
    this.#state = state;
    return ok(state.cib);
  }

  /**
   * Saves another configuration in the history without activating it, as a change to it followed by a change back. If
   * that fails, nothing is changed.
   */
  keep(configuration: Configuration, to: Author, back: Author): Result<Cib, readonly Conflict[]> {
    const before = this.#state;
    const changed = this.accept(diff(this.cib, { ...this.cib, configuration }), to);
    if (!changed.ok) return changed;
    const { configuration: present } = before.cib;
    const returned = this.accept(diff(this.cib, { ...this.cib, configuration: present }), back);
    if (!returned.ok) this.#state = before;
    return returned;
  }

  /** The configuration at `epoch`. Fails if that epoch is in the future or is no longer in the history. */
  configurationAt(epoch: number): Result<Configuration, string> {
    const present = this.cib.version.epoch;
    if (epoch > present) return fail(`configuration ${epoch} does not exist yet; the current one is ${present}`);
    let cib = this.cib;
    for (const record of this.#state.records.toReversed()) {
      if (record.version.epoch <= epoch) break;
      const undone = undo(cib, record);
      if (!undone.ok)
        return fail(`configuration ${record.version.epoch} cannot be rolled back: its history record does not apply`);
      cib = { ...undone.value, version: record.inverse.base };
    }
    const oldest = this.#state.records[0];
    if (epoch < present && (oldest === undefined || epoch < oldest.version.epoch - 1)) {
      return fail(
        `configuration ${epoch} is no longer kept; the history has only the last ${this.#state.records.length} changes`,
      );
    }
    return ok(cib.configuration);
  }
}

/** A procedure commits its step together with an edit, and the status section has changed since. */
const undo = (cib: Cib, { inverse }: ConfigurationRecord): Result<Cib, readonly Conflict[]> =>
  applyChange(cib, { ...inverse, edits: inverse.edits.filter(({ path }) => path[0] === 'configuration') });

/** The configuration before each change in the history, newest first. */
export function* earlierConfigurations({ cib: current, records }: ReplicaState): Generator<Configuration> {
  let cib = current;
  for (const record of records.toReversed()) {
    const undone = undo(cib, record);
    if (!undone.ok) return;
    cib = undone.value;
    yield cib.configuration;
  }
}
