/** The functions of `ocf.sh` with which agents report replication and name a full disk. */
import { existsSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { tryRun } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { installFor, shells } from '../../../test/support/shells.ts';

for (const shell of shells)
  describe(`under ${shell.name}`, { ...skipIf(shell.unmet), timeout: 60_000 }, () => {
    let work = '';
    let daemon: Server;
    const path = (name: string): string => join(work, name);
    const program = (name: string, text: string): void =>
      writeFileSync(path(name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

    beforeEach(async () => {
      work = mkdtempSync(join(tmpdir(), 'systole-replication-'));
      installFor(shell.name, path('packages'));
      const [interpreter] = readFileSync(path('packages/ra/agents/stateful/stateful'), 'utf8').split('\n');
      writeFileSync(path('agent'), `${interpreter}\n. ${path('packages/ra/agents/ocf.sh')}\n"$@"\n`, { mode: 0o755 });
      program('attrd_updater', `IFS='|'; echo "$*" >>${path('calls')}; [ ! -e ${path('refuse')} ]`);
      await new Promise<void>((resolve) => (daemon = createServer().listen(path('socket'), resolve)));
      utimesSync(path('socket'), 1, 1);
    });
    afterEach(() => {
      daemon.close();
      rmSync(work, { recursive: true, force: true });
    });

    const call = (words: readonly string[], intervalMs = 10_000): ReturnType<typeof tryRun> =>
      tryRun([path('agent'), ...words], {
        environment: {
          PATH: `${work}:/usr/bin:/bin`,
          HA_RSCTMP: work,
          SYSTOLE_SOCKET: path('socket'),
          OCF_RESOURCE_INSTANCE: 'db:1',
          OCF_RESKEY_CRM_meta_interval: String(intervalMs),
        },
      });
    /** The arguments of the `attrd_updater` call that a report causes, if any. */
    async function sent(words: readonly string[], intervalMs?: number): Promise<string | undefined> {
      rmSync(path('calls'), { force: true });
      expect((await call(['report_replication', ...words], intervalMs)).code).toBe(0);
      return existsSync(path('calls')) ? readFileSync(path('calls'), 'utf8').trim() : undefined;
    }
    const inSync = '-n|replication-db|-U|in-sync';

    test('a monitor sends nothing while the replica stays in sync', async () => {
      expect(await sent(['in-sync', '3B'])).toBe(inSync);
      expect(await sent(['in-sync', '7B'])).toBeUndefined();
      expect(await sent(['broken', '4s', 'no route'])).toBe('-n|replication-db|-U|broken lag=4s: no route');
      expect(await sent(['broken', '4s', 'no route'])).toBeDefined();
      expect(await sent([''])).toBe('-n|replication-db|-D');
      expect(await sent(['in-sync'])).toBe(inSync);
    });

    test('a report is repeated by a probe, after a failure, and for a restarted daemon', async () => {
      await sent(['in-sync']);
      writeFileSync(path('refuse'), '');
      expect(await sent(['in-sync'], 0)).toBe(inSync);
      rmSync(path('refuse'));
      expect(await sent(['in-sync'])).toBe(inSync);
      utimesSync(path('replication-db'), 0, 0);
      expect(await sent(['in-sync'])).toBe(inSync);
    });

    test('a report about another node is always sent, because that node may have rejoined', async () => {
      await sent(['in-sync', '', '', 'n2']);
      expect(await sent(['in-sync', '', '', 'n2'])).toBe('-n|replication-db|-N|n2|-U|in-sync');
    });

    // BusyBox may run its own df instead of the one in the PATH.
    if (shell.name !== 'busybox')
      test.each([
        ['space', '1000000 995000 5000 100%', '900 100 800 12%', true],
        ['inodes', '1000000 5000 995000 1%', '900 900 0 100%', true],
        ['nothing', '1000000 5000 995000 1%', '0 0 0 -', false],
        ['nothing, but is tiny', '8000 100 7900 2%', '900 100 800 12%', false],
      ])('full_disk, if the file system lacks %s', async (_, blocks, inodes, isFull) => {
        program('df', `echo header; [ "$1" = -Pk ] && echo "a disk ${blocks} /a b" || echo "a disk ${inodes} /a b"`);
        expect(await call(['full_disk', '/data'])).toMatchObject(
          isFull ? { code: 0, stdout: 'the disk of /data is full\n' } : { code: 1, stdout: '' },
        );
      });
  });
