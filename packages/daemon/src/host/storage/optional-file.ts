/** Loads a JSON file of the state directory that a node can run without. */
import { readFile, rename } from 'node:fs/promises';
import { refuseLater } from '@systole/node';

interface OptionalFile<Stored> {
  readonly path: string;
  readonly format: string;
  /** Throws a `TypeError` if the content is malformed. */
  readonly accept: (stored: Stored) => void | Promise<void>;
  readonly problem: (error: Error) => void;
}

/** Never fails. A damaged file is moved aside. One that is unreadable, or from a later release, must not be overwritten. */
export async function loadOptionalFile<Stored>(file: OptionalFile<Stored>): Promise<{ readonly isReadOnly: boolean }> {
  try {
    await load(file);
    return { isReadOnly: false };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { isReadOnly: false };
    file.problem(error as Error);
    return { isReadOnly: true };
  }
}

async function load<Stored>({ path, format, accept, problem }: OptionalFile<Stored>): Promise<void> {
  const text = await readFile(path, 'utf8');
  try {
    const stored = JSON.parse(text) as Stored & { readonly format?: string };
    refuseLater(stored.format, format, path);
    await accept(stored);
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
    await rename(path, `${path}.damaged`);
    problem(new Error(`${path} is damaged and was moved aside: ${error.message}`));
  }
}
