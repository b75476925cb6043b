/** Creates and reads the file that holds the cluster key. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { SystoleError } from '@systole/kernel';

export const newKey = (): string => randomBytes(32).toString('hex');

/** Never overwrites an existing key, because nodes with different keys cannot communicate. */
export function writeKey(file: string, key: string): void {
  try {
    writeFileSync(file, `${key}\n`, { mode: 0o600, flag: 'wx' });
  } catch (error) {
    const exists = (error as NodeJS.ErrnoException).code === 'EEXIST';
    const message = exists
      ? `${file} already exists; refusing to overwrite a key`
      : `cannot write ${file}: ${(error as Error).message}`;
    throw new SystoleError(exists ? 'refused' : 'failed', message, { cause: error });
  }
}

/** Returns the line of a key file that goes into a join token. @throws SystoleError during a key rotation. */
export function tokenKey(content: string): string {
  if (content.includes('#systole rotation'))
    throw new SystoleError(
      'refused',
      'a key rotation is in progress; try again when systole key status shows only one key',
    );
  const lines = content.split('\n').map((line) => line.replace(/#.*/, '').trim());
  return lines.find((line) => line !== '') ?? '';
}

/** Whether the text has the key format of key files and join tokens: 64 hex digits, optionally prefixed with `ID:`. */
export const isKeyLine = (text: string): boolean => /^(?:\d{1,5}:)?[0-9a-f]{64}$/.test(text);
