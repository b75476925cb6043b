/**
 * Tells the policy engine which resources have left data on this machine's own disk. Only a running service can be
 * inspected, so the marks are also kept in a file, for the first placement after a reboot.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  type Cib,
  type Configuration,
  type FactRequest,
  factUpdate,
  nodeFacts,
  type NodeState,
  statedFor,
} from '@systole/cib';
import { nodeState } from '@systole/crm';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { ObservedRun } from '@systole/machine/survey/data-watch';
import { hasLocalData } from '@systole/services/state/service-data';
import { loadOptionalFile } from '../storage/optional-file.ts';

const format = 'systole-local-data/1';

/** By primitive, when it last started here. */
type Marks = Readonly<Record<string, number>>;

interface MarksParts {
  readonly node: { readonly self: string; readonly cib: Cib };
  readonly publish: (update: FactRequest) => Promise<unknown>;
  readonly failed: (error: unknown) => void;
}

/** A resource that has not run here since the daemon started keeps its mark. */
function marksAfter(marks: Marks, configuration: Configuration, runs: readonly ObservedRun[]): Marks {
  const verdicts = hasLocalData(configuration, runs);
  const next = new Map(Object.entries(marks).filter(([id]) => verdicts.has(id) && verdicts.get(id) !== false));
  for (const { resource, startedAt } of runs)
    if (verdicts.get(resource) === true && Number.isFinite(startedAt)) next.set(resource, startedAt);
  return Object.fromEntries(next);
}

export class LocalDataMarks {
  readonly #parts: MarksParts;
  readonly #path: string;
  #marks: Marks = {};
  #saved: Marks = {};
  #isReadOnly = false;
  #isFailing = false;
  #compared: NodeState | undefined;
  #isPublishing = false;

  private constructor(state: string, parts: MarksParts) {
    this.#parts = parts;
    this.#path = join(state, 'local-data.json');
  }

  /** Never fails, because the configuration has the lasting record. */
  static async open(state: string, parts: MarksParts): Promise<LocalDataMarks> {
    const marks = new LocalDataMarks(state, parts);
    const accept = ({ startedAt }: { readonly startedAt: Marks }): void => {
      if (!Object.values(startedAt).every(Number.isFinite)) throw new TypeError('a time is not a number');
      marks.#marks = startedAt;
    };
    marks.#isReadOnly = (
      await loadOptionalFile({ path: marks.#path, format, accept, problem: parts.failed })
    ).isReadOnly;
    marks.#saved = marks.#marks;
    return marks;
  }

  /** Takes the results of an inspection. A new mark concerns a running resource, so only a removal needs a transition. */
  async record(configuration: Configuration, runs: readonly ObservedRun[]): Promise<void> {
    const marks = marksAfter(this.#marks, configuration, runs);
    if (!isDeepStrictEqual(marks, this.#marks)) {
      const isRemoval = Object.keys(this.#marks).some((id) => !(id in marks));
      this.#marks = marks;
      this.#compared = undefined;
      await this.#publish(!isRemoval);
    }
    if (!this.#isReadOnly && this.#saved !== this.#marks) await this.#save(this.#marks);
  }

  /** Call after every turn of the node. It restores the attributes after a join, before the probes have finished. */
  update(): void {
    void this.#publish(false);
  }

  async #publish(isPrivate: boolean): Promise<void> {
    const { node, publish, failed } = this.#parts;
    const own = nodeState(node.cib, node.self);
    if (this.#isPublishing || own === this.#compared || own?.inCluster !== 'true') return;
    this.#compared = own;
    const update = factUpdate(node.cib, node.self, statedFor(nodeFacts.localData, Object.entries(this.#marks)));
    if (update === undefined) return;
    this.#isPublishing = true;
    await publish(isPrivate ? { ...update, isPrivate } : update).catch(failed);
    this.#isPublishing = false;
  }

  /** After a failure, the next inspection tries again. */
  async #save(marks: Marks): Promise<void> {
    try {
      await replaceFile(this.#path, JSON.stringify({ format, startedAt: marks }), 0o600);
      this.#saved = marks;
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#parts.failed(error);
      this.#isFailing = true;
    }
  }
}
