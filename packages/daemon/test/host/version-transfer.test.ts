/** An archive travels between members in small, encrypted parts, and is stored only if it is intact. */
import { randomBytes } from 'node:crypto';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { archiveBytes, storeArchive, versionOf } from '@systole/machine/versions/archives';
import { expect, test } from 'vitest';
import { VersionTransfer } from '../../src/host/versions/version-transfer.ts';

const archive = randomBytes(200_000);
const version = versionOf(archive);
const key = { id: 1, secret: randomBytes(32) };

/** Fetches the archive from members that have stored these bytes under its name. */
async function fetchFrom(...copies: readonly Buffer[]) {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'transfer-'));
  const sent: Buffer[] = [];
  const member = (self: string): VersionTransfer =>
    new VersionTransfer({
      self,
      state: join(directory.path, self),
      rehearse: () => Promise.reject(new Error(`${self} objects`)),
      keys: () => Promise.resolve([key]),
      request: async (request) => {
        if (request.type !== 'gather' || request.question.what !== 'version') return expect.unreachable();
        const parts = [];
        for (const node of copies.keys().map((index) => `n${index}`)) {
          const versionPart = await member(node).reply(request.question.request);
          if (versionPart?.sealed !== undefined) sent.push(Buffer.from(versionPart.sealed.data, 'base64'));
          parts.push({ node, body: zstdCompressSync(JSON.stringify({ versionPart })).toString('base64') });
        }
        return { ok: true, value: { parts, missing: [] } };
      },
    });
  for (const [index, bytes] of copies.entries()) await storeArchive(join(directory.path, `n${index}`), bytes, version);
  const rehearsal = await member('dry').reply({ version, rehearsalFor: 'web' });
  expect([rehearsal?.objection, await archiveBytes(join(directory.path, 'dry'), version)]).toEqual([
    'dry objects',
    undefined,
  ]);
  sent.length = 0;
  await member('new').fetch(version);
  return { sent, stored: await archiveBytes(join(directory.path, 'new'), version) };
}

test('the parts are small, and do not show the contents', async () => {
  const { sent, stored } = await fetchFrom(archive, archive);
  expect(stored?.equals(archive)).toBe(true);
  expect(sent.map(({ length }) => length < 66_000)).toEqual([true, true, true, true]);
  expect(Buffer.concat(sent).includes(archive.subarray(0, 16))).toBe(false);
});

test("a member's damaged copy is passed over", async () => {
  const damaged = archive.subarray(1);
  expect((await fetchFrom(damaged, archive)).stored?.equals(archive)).toBe(true);
  await expect(fetchFrom(damaged)).rejects.toThrow('no online node could supply');
});
