/**
 * Edits the configuration file while the daemon runs: network and quorum settings, the cluster name, the node list, and the
 * console sections. Comments and the order of settings are preserved. The previous content is kept in memory, so that
 * the last change can be undone.
 */
import { readFile } from 'node:fs/promises';
import { fail, isJson, ok, type Result } from '@systole/kernel';
import { parseDocument } from 'yaml';
import { type DaemonConfiguration, readConfiguration } from './configuration.ts';
import { replaceFile } from '@systole/linux/system/replace-file';
import { type FileSettings, skipEmptySections } from '@systole/api';
import { editSettings, type FileEdit } from '@systole/node';
import { updateDocument } from './update-document.ts';

/** Applies a change to the file's text, and returns the new text with its parsed configuration. */
export function changed(
  text: string,
  path: string,
  change: FileEdit,
): Result<{ readonly text: string; readonly configuration: DaemonConfiguration }, string> {
  const before = readConfiguration(text, path);
  if (!before.ok) return fail(before.error.join('; '));
  const document = parseDocument(text);
  const edited = editSettings(document.toJS({ reviver: skipEmptySections }) as FileSettings, before.value.node, change);
  if (!edited.ok) return edited;
  updateDocument(document, edited.value);
  const written = textOf(document, text);
  const after = readConfiguration(written, path);
  return after.ok ? ok({ text: written, configuration: after.value }) : fail(after.error.join('; '));
}

/** Keeps a JSON file in JSON, since other programs may read it. */
const textOf = (document: ReturnType<typeof parseDocument>, before: string): string =>
  isJson(before)
    ? `${JSON.stringify(document.toJS(), undefined, 2)}\n`
    : document.toString({ flowCollectionPadding: false, lineWidth: 0 });

function withFields(text: string, section: string, fields: Readonly<Record<string, unknown>>): string {
  const document = parseDocument(text);
  const before = document.toJS({ reviver: skipEmptySections }) as Readonly<Record<string, object>>;
  const left = Object.entries({ ...before[section], ...fields }).filter(([, value]) => value !== undefined);
  updateDocument(document, { ...before, [section]: left.length === 0 ? undefined : Object.fromEntries(left) });
  return textOf(document, text);
}

export class NodeFile {
  readonly #path: string;
  #before: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  async read(): Promise<Result<DaemonConfiguration, string>> {
    const read = readConfiguration(await readFile(this.#path, 'utf8'), this.#path);
    return read.ok ? read : fail(read.error.join('; '));
  }

  async check(change: FileEdit): Promise<Result<DaemonConfiguration, string>> {
    const result = changed(await readFile(this.#path, 'utf8'), this.#path, change);
    return result.ok ? ok(result.value.configuration) : result;
  }

  /** @throws if the file cannot be written, in which case it is unchanged. */
  async apply(change: FileEdit): Promise<Result<DaemonConfiguration, string>> {
    this.#before = undefined; // if this change fails, undoing it must not revert the previous one
    const before = await readFile(this.#path, 'utf8');
    const result = changed(before, this.#path, change);
    if (!result.ok) return result;
    if (result.value.text !== before) await this.#write(result.value.text);
    this.#before = before;
    return ok(result.value.configuration);
  }

  /**
   * Sets fields of a section. Undefined deletes a field, and the section once it is empty. An earlier change can still
   * be undone.
   */
  async setFields(section: string, fields: Readonly<Record<string, unknown>>): Promise<void> {
    await this.#write(withFields(await readFile(this.#path, 'utf8'), section, fields));
    if (this.#before !== undefined) this.#before = withFields(this.#before, section, fields);
  }

  /** Restores the file as it was before the last change. */
  async undo(): Promise<Result<DaemonConfiguration, string>> {
    if (this.#before === undefined) return fail('there is no change to undo');
    await this.#write(this.#before);
    const read = readConfiguration(this.#before, this.#path);
    this.#before = undefined;
    return read.ok ? read : fail(read.error.join('; '));
  }

  #write(text: string): Promise<void> {
    return replaceFile(this.#path, text, 0o644);
  }
}
