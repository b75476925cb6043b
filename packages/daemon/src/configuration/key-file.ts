/**
 * The cluster key file. Each line has one key of 64 hexadecimal digits, optionally prefixed with `ID:` (0 to 65535,
 * default 0). The first key is used to encrypt, and all are accepted. `#` starts a comment.
 *
 * During `systole key rotate`, the daemon rewrites the file and adds a line such as `#systole rotation to=1
 * print=0a1b2c3d number=7 without=n3`, so that the rotation resumes after a restart.
 */
import { readFile, stat } from 'node:fs/promises';
import { SystoleError } from '@systole/kernel';
import type { ClusterKey, KeyRing, Rotation } from '@systole/messaging';
import { replaceFile } from '@systole/linux/system/replace-file';

const line = /^(?:(\d{1,5}):)?\s*([0-9a-f]{64})$/i;

const mark = '#systole rotation';

/** @throws SystoleError if the file is missing, accessible to other users, or malformed. */
export const readKeys = async (path: string): Promise<readonly ClusterKey[]> => (await readKeyRing(path)).keys;

/** @throws SystoleError if the file is missing, accessible to other users, or malformed. */
export async function readKeyRing(path: string): Promise<KeyRing> {
  let content: string;
  try {
    const { mode } = await stat(path);
    if ((mode & 0o077) !== 0) {
      throw new SystoleError('permission', `${path} is readable by other users; run: chmod 600 ${path}`);
    }
    content = await readFile(path, 'utf8');
  } catch (error) {
    if (error instanceof SystoleError) throw error;
    const hint =
      (error as NodeJS.ErrnoException).code === 'ENOENT' ? `; create one with "systole key generate ${path}"` : '';
    throw new SystoleError('notFound', `the cluster key ${path} cannot be read: ${(error as Error).message}${hint}`, {
      cause: error,
    });
  }
  const lines = content
    .split('\n')
    .map((one) => one.replace(/#.*/, '').trim())
    .filter((one) => one !== '');
  const keys = lines.map((one, index): ClusterKey => {
    const match = line.exec(one);
    const id = Number(match?.[1] ?? 0);
    if (match === null || id > 65_535) {
      throw new SystoleError(
        'invalid',
        `${path}: key ${index + 1} is not 64 hexadecimal digits with an optional ID: prefix`,
      );
    }
    return { id, key: Buffer.from(match[2] as string, 'hex'), primary: index === 0 };
  });
  if (keys.length === 0) throw new SystoleError('invalid', `${path} contains no key`);
  if (new Set(keys.map(({ id }) => id)).size !== keys.length) {
    throw new SystoleError('invalid', `${path}: two keys have the same id; prefix each with a different ID:`);
  }
  const rotation = readRotation(content);
  const isOurs = rotation !== undefined && keys.some(({ id }) => id === rotation.to);
  return { keys, ...(isOurs ? { rotation } : {}) };
}

function readRotation(content: string): Rotation | undefined {
  const marked = content.split('\n').find((one) => one.startsWith(mark));
  if (marked === undefined) return undefined;
  const fields = new Map(
    marked
      .slice(mark.length)
      .trim()
      .split(/\s+/)
      .map((pair) => pair.split('=', 2) as [string, string]),
  );
  const without = (fields.get('without') ?? '').split(',').filter((name) => name !== '');
  const rotation = {
    to: Number(fields.get('to')),
    print: fields.get('print') ?? '',
    number: Number(fields.get('number')),
    without,
  };
  return Number.isInteger(rotation.to) && Number.isSafeInteger(rotation.number) ? rotation : undefined;
}

/** Replaces the key file. @throws on failure, in which case the old file is intact. */
export async function writeKeyRing(path: string, { keys, rotation }: KeyRing): Promise<void> {
  const head =
    rotation === undefined
      ? []
      : [
          `${mark} to=${rotation.to} print=${rotation.print} number=${rotation.number} without=${rotation.without.join(',')}`,
        ];
  await replaceFile(path, [...head, ...keyLines(keys), ''].join('\n'), 0o600);
}

/** Formats keys as the lines of a key file. */
export const keyLines = (keys: readonly ClusterKey[]): readonly string[] =>
  primaryFirst(keys).map(({ id, key }) => `${id}:${Buffer.from(key).toString('hex')}`);

export const primaryFirst = (keys: readonly ClusterKey[]): readonly ClusterKey[] => [
  ...keys.filter(({ primary }) => primary),
  ...keys.filter(({ primary }) => !primary),
];
