/** The settings that the daemon publishes for this process. They are read again after each change. */
import { watch } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { consoleFiles, type ConsoleSettings } from '@systole/api';

export interface Published {
  readonly settings: ConsoleSettings;
  /** PEM. */
  readonly certificate: string;
  readonly key: string;
}

/** Debounce delay: one change replaces several files in turn. */
const debounceMs = 200;

/** Returns undefined if neither the console nor metrics are enabled. */
export async function readPublished(directory: string): Promise<Published | undefined> {
  const read = (name: string): Promise<string> => readFile(join(directory, name), 'utf8');
  let text: string;
  try {
    text = await read(consoleFiles.settings);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
  const settings = JSON.parse(text) as ConsoleSettings;
  if (settings.format !== 'systole-console/1') {
    throw new Error(
      `${join(directory, consoleFiles.settings)} was written by a different release; restart systole-console`,
    );
  }
  return { settings, certificate: await read(consoleFiles.certificate), key: await read(consoleFiles.key) };
}

/** Calls `changed` after each change. */
export function watchPublished(directory: string, changed: () => void): void {
  let timer: NodeJS.Timeout | undefined;
  watch(directory, () => {
    timer ??= setTimeout(() => {
      timer = undefined;
      changed();
    }, debounceMs);
  });
}
