import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { run, until } from '../lab/command.ts';
import { fileSystemClone, makeGfs2, SharedStorage, whyNoStorage, Writer } from '../lab/shared-storage.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const reason = notHere ?? whyNoStorage('/usr/sbin/mkfs.gfs2', '/usr/sbin/mkfs.ocfs2');

/** How to create each file system for two machines, and how to check it while it is unmounted. */
const kinds = [
  {
    type: 'gfs2',
    make: makeGfs2,
    check: ['fsck.gfs2', '-n'],
  },
  {
    type: 'ocfs2',
    make: ['mkfs.ocfs2', '-q', '--cluster-stack=pcmk', '--cluster-name=lab', '-N', '2'],
    check: ['fsck.ocfs2', '-n'],
  },
];

const minutes = 60_000;

/**
 * A command that takes an exclusive lock on a file, as databases do, and holds it until it exits. With `wait`, it
 * blocks until the lock is free.
 */
const lockFile = (path: string, wait: boolean): readonly string[] => [
  'perl',
  '-e',
  `use Fcntl; $| = 1; open(F, "+>>", "${path}") or die; my $l = pack("s s x4 q q l x4", F_WRLCK, 0, 0, 0, 0);
   fcntl(F, ${wait ? 'F_SETLKW' : 'F_SETLK'}, $l) or do { print "refused\\n"; exit 1 }; print "locked\\n"; sleep 1000`,
];

describe.each(kinds)('$type mounted on two machines', skipIf(reason), ({ type, make, check }) => {
  let lab: Lab;
  let storage: SharedStorage;

  const shell = (node: string, script: string): Promise<string> => lab.machine(node).run('sh', '-c', script);

  beforeAll(async () => {
    storage = await SharedStorage.open();
    ({ lab } = storage);
    await run([...make, storage.disk]);
    await storage.start(fileSystemClone(type));
    await storage.runsOn('data', 'n1', 'n2');
  }, 8 * minutes);

  afterAll(() => storage[Symbol.asyncDispose]());

  test(
    "keeps a lost machine's locks until it is fenced, and keeps all of its writes",
    { timeout: 5 * minutes },
    async () => {
      const [first, second] = [new Writer(lab.machine('n1')), new Writer(lab.machine('n2'))];
      await first.writes();
      await second.writes();
      const [one, other] = [lab.machine('n1'), lab.machine('n2')];
      let isLocked = false;
      other.start(lockFile('/srv/locked', true), (line) => (isLocked ||= line === 'locked'));
      await until('n2 has locked a file', () => isLocked);
      expect((await one.tryRun(lockFile('/srv/locked', false))).stdout).toContain('refused');
      let lockedAt = 0;
      one.start(lockFile('/srv/locked', true), (line) => (lockedAt = line === 'locked' ? Date.now() : lockedAt));
      await lab.network.cut('n2');
      const content = await lab.machine('n1').run('cat', '/srv/n2');
      const readAt = Date.now();
      const fencedAt = storage.fencedAt('n2');
      expect(readAt).toBeGreaterThan(fencedAt);
      await until('n1 has the lock that it has waited for', () => lockedAt > 0);
      expect(lockedAt).toBeGreaterThan(fencedAt);
      expect(second.missingIn(content)).toEqual([]);
      await first.writes();
    },
  );

  test('is shared again when the machine returns, and is consistent in the end', { timeout: 5 * minutes }, async () => {
    await lab.network.mend('n2');
    await lab.boot('n2');
    await storage.runsOn('data', 'n1', 'n2');
    expect(await shell('n2', 'echo back >/srv/back && cat /srv/n1 | head -n 1')).toBe('1');
    expect(await shell('n1', 'cat /srv/back')).toBe('back');
    await lab.machine('n1').run('pkill', '-f', 'steady-writer.ts|F_SETLKW');
    await lab.systole('vote', 'resource', 'stop', 'everywhere');
    await storage.runsOn('data');
    await run([...check, storage.disk]);
  });
});
