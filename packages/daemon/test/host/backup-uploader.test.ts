/** When a node uploads the changes of a service, and what it reports. */
import { type BackupReport, type Cib, nodeFacts, withProcedure } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { newProcedure, withProgress } from '@systole/procedures/driven-record';
import { backupTargets, sourceOf } from '@systole/services/backups/targets';
import { expect, test, vi } from 'vitest';
import { cluster, fence } from '../../../status/test/resilience-support.ts';
import { Uploader, type UploaderParts } from '../../src/host/backups/uploader.ts';

const location = '/mnt/backup';
const cib = cluster([fence, `primitive wiki systemd:wiki meta backup=${location} backup-paths=/srv/wiki`]);
const source = sourceOf(cib, backupTargets(cib.configuration)[0] ?? expect.unreachable()) ?? '';
const report: BackupReport = { location, periods: [{ from: 1, to: 2 }] };

function uploaderOn(self: string, first: Cib = cib) {
  const clock = { now: 0 };
  const uploads: (PromiseWithResolvers<unknown> & { readonly signal: AbortSignal })[] = [];
  const parts = {
    node: { self, cib: first, controller: { state: { dc: 'other' } } },
    now: () => clock.now,
    request: () => Promise.resolve({ ok: true }),
    record: () => undefined,
    shell: [],
    run: (_task: unknown, _lock: string, _timeoutMs: number, signal: AbortSignal) => {
      const upload = { ...Promise.withResolvers<unknown>(), signal };
      uploads.push(upload);
      return upload.promise;
    },
  };
  return { clock, uploads, node: parts.node, uploader: new Uploader(parts as unknown as UploaderParts) };
}

test('only the active node uploads, one upload at a time, and only with quorum', () => {
  const [active, other] = [uploaderOn(source), uploaderOn(source === 'n1' ? 'n2' : 'n1')];
  other.uploader.tend(true);
  active.uploader.tend(false);
  expect([...other.uploads, ...active.uploads]).toEqual([]);
  active.uploader.tend(true);
  active.clock.now = 60_000;
  active.uploader.tend(true);
  expect(active.uploads.map(({ signal }) => signal.aborted)).toEqual([false]);
  active.uploader.tend(false);
  expect(active.uploads.map(({ signal }) => signal.aborted)).toEqual([true]);
});

test('a failed upload is reported beside the last known periods, and is repeated after 30 s', async () => {
  const { uploader, uploads, clock } = uploaderOn(source);
  const tendUntil = (count: number) =>
    vi.waitFor(() => {
      uploader.tend(true);
      expect(uploads).toHaveLength(count);
    });
  await tendUntil(1);
  uploads[0]?.resolve(report);
  clock.now = 30_000;
  await tendUntil(2);
  uploads[1]?.reject(new Error('unreachable'));
  await expect.poll(() => uploader.reportOf('wiki')).toEqual({ ...report, problem: 'unreachable' });
  await tendUntil(2);
  clock.now = 60_000;
  await tendUntil(3);
});

test("a new source whose first upload fails still reports its predecessor's periods", async () => {
  const values = { [`${nodeFacts.backup.name}wiki`]: JSON.stringify(report) };
  const { uploader, uploads } = uploaderOn(
    source,
    withAttributeUpdate(cib, { node: source === 'n1' ? 'n2' : 'n1', values }),
  );
  uploader.tend(true);
  uploads[0]?.reject(new Error('not ready'));
  await expect.poll(() => uploader.reportOf('wiki')).toEqual({ ...report, problem: 'not ready' });
});

test('uploads do not pause while a restore waits for them', async () => {
  const { uploader, uploads, node } = uploaderOn(source);
  const claim = { kind: 'service-restore', node: source, command: 'service restore', input: {} };
  const procedure = newProcedure(claim, { runId: 'a', user: 'root', holder: source }, 0);
  node.cib = withProcedure(
    cib,
    withProgress(procedure, { position: 1, memory: { upload: { service: 'wiki', until: 3 } } }),
  );
  for (const to of [2, 3]) {
    uploader.tend(true);
    uploads[to - 2]?.resolve({ location, periods: [{ from: 1, to }] });
    await expect.poll(() => uploader.reportOf('wiki')?.periods[0]?.to).toBe(to);
  }
  uploader.tend(true);
  expect(uploads).toHaveLength(2);
});
