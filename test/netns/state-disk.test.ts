/** Real daemons and services on machines whose state disk hangs or fails. */
import type { StatusReport } from '@systole/api';
import { type Cib, diff } from '@systole/cib';
import { editByLines } from '@systole/language/edits/line';
import { describe, expect, test } from 'vitest';
import { sleep } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, web } from './cluster.ts';

/** Each machine keeps its state on an ext4 file system of its own. */
const prepare = [
  'mkfs.ext4 -q -Enodiscard,lazy_itable_init=0 /run/state.img 32M >/dev/null',
  'mkdir /run/state',
  'mount -o loop,errors=remount-ro /run/state.img /run/state &&',
].join(' && ');

/** ext4 reacts to an error by turning read-only, even while files are open for writing. */
const turnReadOnly =
  'device=$(findmnt -no SOURCE /run/state) && echo test >/sys/fs/ext4/${device#/dev/}/trigger_fs_error';

describe('a bad state disk', skipIf(notHere), () => {
  test('is reported, and costs neither quorum nor a service when another node stops or dies', async () => {
    await using cluster = await openCluster(web, { prepare, settings: { state: '/run/state/systole' } });
    const { lab } = cluster;
    const report = async (node: string): Promise<StatusReport> =>
      (await cluster.status(node)) as unknown as StatusReport;
    const shows = (node: string, code: string): Promise<boolean> =>
      lab.until(
        `${node} shows ${code}`,
        async () => (await report(node)).troubles?.some((one) => one.code === code),
        60_000,
      );
    const change = (node: string, value: number) =>
      lab.trySystole(node, ['configure', 'property', `batch-limit=${value}`]);
    expect(await cluster.runsOn('www')).toBe('n1');
    const since = lab.log.length;
    const logged = (...events: readonly string[]): readonly string[] =>
      lab.log
        .slice(since)
        .filter(({ event }) => events.includes(event))
        .map(({ node, msg }) => `${node}: ${msg}`);
    const service = (): Promise<string> => lab.machine('n1').run('sh', '-c', 'ss -Hltnp sport = :8080');
    const before = await service();

    // The disk of the node that runs the service hangs, and another node is stopped.
    await lab.machine('n1').run('fsfreeze', '--freeze', '/run/state');
    try {
      expect(await change('n1', 7)).toMatchObject({ code: 0 }); // the other two disks are a quorum
      await lab.signalDaemon('n3', 'SIGTERM');
      await lab.daemon('n3').ended;
      await shows('n2', 'disk.hung');
      expect(await change('n2', 8)).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/n1: the disk .* is hung/),
      });
      expect(await report('n2')).toMatchObject({ quorate: true });
      lab.restartDaemon('n3');
      await lab.settled(['n1', 'n2', 'n3']);
    } finally {
      await lab.machine('n1').run('fsfreeze', '--unfreeze', '/run/state');
    }
    expect(before).toContain('pid=');
    expect(await service()).toBe(before);
    expect(logged('node.lost', 'node.fenced', 'record.damaged')).toEqual([]);

    // The disk of a survivor has failed, and the node with the service dies.
    await lab.machine('n2').run('sh', '-c', turnReadOnly);
    await shows('n3', 'disk.failed');
    await lab.powerOff('n1');
    expect(['n2', 'n3']).toContain(await cluster.runsOn('www', 'n3', 'n1'));
    expect(await lab.systole('n3', 'configure', 'show')).toContain('batch-limit=7');
    expect(logged('quorum.lost').filter((line) => line.startsWith('n2'))).toEqual([]);
    expect(logged('node.fenced').filter((line) => !line.includes('n1'))).toEqual([]);
    expect(cluster.watch.overlaps()).toEqual([]);
  }, 240_000);

  test('loses no acknowledged change after its node has applied one that it could not store', async () => {
    await using cluster = await openCluster(web, { prepare, settings: { state: '/run/state/systole' } });
    const { lab } = cluster;
    const failing = ['n1', 'n2'];
    await cluster.runsOn('www');
    await lab.signalDaemon('n3', 'SIGTERM');
    await lab.daemon('n3').ended;
    await lab.systole('n1', 'configure', 'property', 'batch-limit=7');

    // The change must arrive before the periodic disk check, which would have it refused. The shell takes too long to start.
    const { cib } = await lab.ask<{ cib: Cib }>('n1', 'GET', '/v1/cib');
    const facts = { now: Date.now(), node: 'n1', nodes: lab.nodes, resources: [] };
    const configuration = editByLines(cib, ['configure property migration-limit=8'], facts).draft.finish();
    const change = diff(cib, { ...cib, configuration });
    await Promise.all(failing.map((node) => lab.machine(node).run('sh', '-c', turnReadOnly)));
    const since = lab.log.length;
    const isAcknowledged = lab.ask('n1', 'POST', '/v1/cib/change', { change }).then(
      () => true,
      () => false,
    );
    await lab.until('the change is applied', () => lab.log.slice(since).some(({ event }) => event === 'cib.changed'));
    await sleep(2000); // longer than the delay of the membership note
    await Promise.all(failing.map((node) => lab.signalDaemon(node, 'SIGKILL')));
    await Promise.all(failing.map((node) => lab.daemon(node).ended));
    expect(await isAcknowledged).toBe(false);

    for (const node of failing)
      await lab.machine(node).run('sh', '-c', 'umount /run/state && mount -o loop /run/state.img /run/state');
    for (const node of [...failing, 'n3']) lab.restartDaemon(node);
    await lab.settled([...failing, 'n3']);
    expect(await lab.systole('n3', 'configure', 'show')).toContain('batch-limit=7');
    expect(lab.log.filter(({ msg }) => msg.includes('out of date')).map(({ node }) => node)).toEqual([]);
  });
});
