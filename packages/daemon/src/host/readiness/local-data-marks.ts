/**
 * Tells the policy engine which resources have left data on this machine's own disk. Only a running service can be
 * inspected, so the marks are also kept in a file, for the first placement after a reboot.
 */
import { readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Cib, type Configuration, localDataPrefix, type NodeState } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { hasLocalData } from '@systole/diagnostics/services/service-data';
import { replaceFile } from '@systole/linux/system/replace-file';
import { refuseLater } from '@systole/node';
import type { ObservedRun } from './data-watch.ts';

const format = 'systole-local-data/1';

/** By primitive, when it last started here. */
type Marks = Readonly<Record<string, number>>;

interface MarksParts {
  readonly node: { readonly self: string; readonly cib: Cib };
  readonly setAttributes: (values: Readonly<Record<string, string | null>>, isPrivate: boolean) => Promise<unknown>;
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
  #isReadOnly = false;
  #compared: NodeState | undefined;
  #isPublishing = false;

  private constructor(state: string, parts: MarksParts) {
    this.#parts = parts;
    this.#path = join(state, 'local-data.json');
  }

  /** Never fails, because the marks are only preferences. */
  static async open(state: string, parts: MarksParts): Promise<LocalDataMarks> {
    const marks = new LocalDataMarks(state, parts);
    await marks.#load().catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
      marks.#isReadOnly = true;
      parts.failed(error);
    });
    return marks;
  }

  /** Takes the results of an inspection. They concern running resources, so they need no new transition. */
  async record(configuration: Configuration, runs: readonly ObservedRun[]): Promise<void> {
    const marks = marksAfter(this.#marks, configuration, runs);
    if (isDeepStrictEqual(marks, this.#marks)) return;
    this.#marks = marks;
    this.#compared = undefined;
    await this.#publish(true);
    if (!this.#isReadOnly)
      await replaceFile(this.#path, JSON.stringify({ format, startedAt: marks }), 0o600).catch(this.#parts.failed);
  }

  /** Call after every turn of the node. It restores the attributes after a join, before the probes have finished. */
  update(): void {
    void this.#publish(false);
  }

  async #publish(isPrivate: boolean): Promise<void> {
    const { node, setAttributes, failed } = this.#parts;
    const own = nodeState(node.cib, node.self);
    if (this.#isPublishing || own === this.#compared || own?.inCluster !== 'true') return;
    this.#compared = own;
    const known = transientAttributes(own);
    const wanted = new Map<string, string | null>();
    for (const name of known.keys()) if (name.startsWith(localDataPrefix)) wanted.set(name, null);
    for (const [id, startedAt] of Object.entries(this.#marks)) wanted.set(localDataPrefix + id, String(startedAt));
    const changed = [...wanted].filter(([name, value]) => (known.get(name) ?? null) !== value);
    if (changed.length === 0) return;
    this.#isPublishing = true;
    await setAttributes(Object.fromEntries(changed), isPrivate).catch(failed);
    this.#isPublishing = false;
  }

  async #load(): Promise<void> {
    const text = await readFile(this.#path, 'utf8');
    try {
      const stored = JSON.parse(text) as { readonly format?: string; readonly startedAt: Marks };
      refuseLater(stored.format, format, this.#path);
      if (!Object.values(stored.startedAt).every(Number.isFinite)) throw new TypeError('a time is not a number');
      this.#marks = stored.startedAt;
    } catch (error) {
      if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
      await rename(this.#path, `${this.#path}.damaged`);
      this.#parts.failed(new Error(`${this.#path} is damaged and was moved aside: ${error.message}`));
    }
  }
}
