/** Gives every member the newest backup key. A node announces the revision of its file, and fetches one that is newer. */
import type { Gathered } from '@systole/api';
import { factByNode, factUpdate, nodeFacts, stated } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { defined } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { keyFilePath, keyId, parseKey, readKeyText } from '@systole/machine/backups/key-file';
import { backupTargets } from '@systole/services/backups/targets';
import type { Backend } from '../../http/request/backend.ts';
import { unpackAnswers } from '../answers/unpack-answers.ts';
import type { PeriodicCheck } from '../runtime/periodic-check.ts';

const tickMs = 1000;
/** An operator may copy the file into place, or delete it. */
const ticksPerReading = 30;

export class BackupKeyKeeper {
  readonly #parts: Pick<Backend, 'node' | 'request' | 'record'>;
  #revision: number | undefined;
  #tick = 0;
  #isBusy = false;
  #problem: string | undefined;

  constructor(parts: Pick<Backend, 'node' | 'request' | 'record'>) {
    this.#parts = parts;
  }

  /** The newest revision that another member has, if that is newer than this node's. */
  get #newer(): readonly [string, number] | undefined {
    const { cib, self } = this.#parts.node;
    const others = [...factByNode(cib, nodeFacts.backupKey)].filter(([node]) => node !== self);
    return others.toSorted(([, a], [, b]) => b - a).find(([, revision]) => revision > (this.#revision ?? -1));
  }

  get #update() {
    const { cib, self } = this.#parts.node;
    return factUpdate(cib, self, stated(nodeFacts.backupKey, this.#revision));
  }

  readonly periodicCheck: PeriodicCheck = {
    intervalMs: tickMs,
    isNeeded: () =>
      this.#tick === 0 ||
      backupTargets(this.#parts.node.cib.configuration).length > 0 ||
      this.#newer !== undefined ||
      this.#update !== undefined,
    run: () => {
      const isReadingDue = this.#tick++ % ticksPerReading === 0;
      if (this.#isBusy || (this.#problem !== undefined && !isReadingDue)) return;
      this.#isBusy = true;
      void this.#tend(isReadingDue)
        .then(
          () => (this.#problem = undefined),
          (error: unknown) => this.#report((error as Error).message),
        )
        .finally(() => (this.#isBusy = false));
    },
  };

  /** Announces the key that an operator has just written. An idle daemon would not run the periodic check for it. */
  async announce(): Promise<{ readonly revision?: number }> {
    await this.#tend(true);
    return defined({ revision: this.#revision });
  }

  async #reload(): Promise<void> {
    this.#revision = undefined;
    const text = await readKeyText();
    if (text !== undefined) this.#revision = parseKey(text, keyFilePath).revision;
  }

  #report(problem: string): void {
    if (problem !== this.#problem)
      this.#parts.record('warn', 'backup.error', `cannot update the backup key: ${problem}`, {});
    this.#problem = problem;
  }

  async #tend(isReadingDue: boolean): Promise<void> {
    const { node, request } = this.#parts;
    if (isReadingDue) await this.#reload();
    if (!node.controller.state.isAgreed || nodeState(node.cib, node.self)?.inCluster !== 'true') return;
    const [source] = this.#newer ?? [];
    if (source !== undefined) await this.#fetch(source);
    const update = this.#update;
    if (update !== undefined) await request(update);
  }

  /** A file with other passwords may be the only key of some backups, so it is kept. */
  async #fetch(source: string): Promise<void> {
    const answer = await unpackAnswers(
      await this.#parts.request({ type: 'gather', question: { what: 'backupKey', node: source } }),
    );
    const text = answer.ok
      ? (answer.value as Gathered).parts.find(({ node }) => node === source)?.backupKey
      : undefined;
    if (text === undefined) throw new Error(`${source} has not sent it`);
    const [key, ownText] = [parseKey(text, `the key of ${source}`), await readKeyText()];
    const own = ownText === undefined ? undefined : parseKey(ownText, keyFilePath);
    if (own === undefined || own.revision < key.revision) {
      if (own !== undefined && keyId(own) !== keyId(key))
        await replaceFile(`${keyFilePath}.${own.revision}`, ownText ?? '', 0o600);
      await replaceFile(keyFilePath, text, 0o600);
    }
    await this.#reload();
  }
}
