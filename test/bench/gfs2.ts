/**
 * Measures how long a file on GFS2 is unreadable after its writer is disconnected. Compares Systole with
 * `dlm_controld`, Corosync and Pacemaker, on the same kernels, agents and power switch.
 *
 *   npm run bench -- gfs2 [TRIALS] [FILTER]      FILTER: a substring of the contender's name
 *
 * Requires root, `user-mode-linux` and `gfs2-utils`, and `pacemaker` and `dlm-controld` for the peer. A trial fails if
 * the file is read before fencing, if an acknowledged line is missing, or if `fsck.gfs2` reports a problem.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabOptions } from '../lab/cluster.ts';
import { run as runProgram, until } from '../lab/command.ts';
import { installPacemaker, missingPacemaker, PacemakerCluster, preparePacemaker, programs } from '../lab/pacemaker.ts';
import { diskUsers, fileSystemClone, makeGfs2, SharedStorage, Writer } from '../lab/shared-storage.ts';
import { buildPrograms } from '../support/build.ts';

interface Contender {
  readonly name: string;
  readonly options: Partial<LabOptions>;
  mount(storage: SharedStorage): Promise<void>;
  unmount(storage: SharedStorage): Promise<unknown>;
}

const systole = (built: string): Contender => ({
  name: 'systole, defaults',
  options: { programs: built, timing: { profile: 'lan' } },
  async mount(storage) {
    await storage.start(fileSystemClone('gfs2'));
    await storage.runsOn('data', ...diskUsers);
  },
  unmount: ({ lab }) => lab.systole('vote', 'resource', 'stop', 'everywhere'),
});

/**
 * `dlm_controld` fences no node for this long after a join. The benchmark waits it out, so that it does not count
 * against the peer.
 */
const postJoinDelayMs = 30_000;

const pacemaker: Contender = {
  name: 'pacemaker, defaults',
  options: { prepare: preparePacemaker() },
  async mount(storage) {
    const { lab } = storage;
    for (const node of diskUsers) await lab.machine(node).run('sh', '-c', installPacemaker());
    const cluster = new PacemakerCluster(lab);
    await cluster.start('lab');
    // The same configuration, exported as XML.
    const xml = await lab.file('cib.xml', await cluster.run('vote', 'cibadmin', '--query'));
    const text = await lab.file('cluster.crm', storage.fencing + fileSystemClone('gfs2'));
    await runProgram(['env', `CIB_file=${xml}`, join(programs, 'systole'), 'configure', 'load', 'update', text]);
    const [configuration = ''] = /<configuration>.*<\/configuration>/su.exec(readFileSync(xml, 'utf8')) ?? [];
    await cluster.configure({ configuration });
    await sleep(postJoinDelayMs);
  },
  unmount: ({ lab }) => lab.machine('vote').run('crm_standby', '--node', 'n1', '--update', 'on'),
};

async function trial(contender: Contender): Promise<{ readonly fencedMs: number; readonly outageMs: number }> {
  await using storage = await SharedStorage.open(contender.options);
  const { lab, disk } = storage;
  await runProgram([...makeGfs2, disk]);
  await contender.mount(storage);
  for (const node of diskUsers) await lab.machine(node).run('mountpoint', '/srv');
  const survivor = lab.machine('n1');
  const writer = new Writer(lab.machine('n2'));
  await writer.writes();
  await sleep(2000);
  await lab.network.cut('n2');
  const cutAt = Date.now();
  const content = await survivor.run('cat', '/srv/n2');
  const [outageMs, fencedMs] = [Date.now() - cutAt, storage.fencedAt('n2') - cutAt];
  if (fencedMs > outageMs) throw new Error('the file was read before its writer was fenced');
  const missing = writer.missingIn(content);
  if (missing.length > 0) throw new Error(`acknowledged lines are missing: ${missing.join(' ')}`);
  await contender.unmount(storage);
  await until('n1 has unmounted', async () => (await survivor.run('ls', '/sys/kernel/dlm')) === '', 120_000, 500);
  await runProgram(['fsck.gfs2', '-n', disk]);
  return { fencedMs, outageMs };
}

export async function run([trials = '3', who = '']: readonly string[]): Promise<void> {
  if (!/^[1-9]\d*$/u.test(trials)) throw new Error(`${trials} is not a valid number of trials`);
  const hasPeer = missingPacemaker === undefined && existsSync('/usr/sbin/dlm_controld');
  if (!hasPeer) console.log('without the peer: apt install pacemaker dlm-controld');
  const contenders = [systole(await buildPrograms()), ...(hasPeer ? [pacemaker] : [])];
  for (const contender of contenders.filter(({ name }) => name.includes(who))) {
    for (let count = 0; count < Number(trials); count += 1) {
      const { fencedMs, outageMs } = await trial(contender);
      console.log(`${contender.name}: fenced after ${fencedMs} ms, read after ${outageMs} ms, fsck finds nothing`);
    }
  }
}
