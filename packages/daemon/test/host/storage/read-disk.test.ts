import type { FileHandle } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { readBlocks } from '../../../src/host/storage/read-disk.ts';

test('the rest of a file with an unreadable sector is still read', async () => {
  const file = {
    read: (bytes: Uint8Array, offset: number, length: number) => {
      if (offset <= 5000 && 5000 < offset + length)
        return Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' }));
      bytes.fill(1, offset, offset + length);
      return Promise.resolve({ bytesRead: length, buffer: bytes });
    },
  } as unknown as Pick<FileHandle, 'read'>;

  const bytes = await readBlocks(file, 10_000);

  expect([bytes[4095], bytes[4096], bytes[8191], bytes[8192], bytes[9999]]).toEqual([1, 0xff, 0xff, 1, 1]);
});
