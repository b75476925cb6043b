/**
 * Compares a backup and a restore with the same tool by hand, and measures what the uploads cost a database:
 *
 *   npm run bench -- backup [--only files,postgresql,mariadb,redis] [--megabytes 100] [--rounds 3] [--seconds 30]
 *
 * Systole's side is the daemon's own tasks, without a cluster, and so without the few seconds in which it schedules them. Each backup is the
 * first in an empty repository on the same disk, and the sides take turns. The load runs for `--seconds` without an upload, and then beside
 * the upload of those changes; 0 skips it. Requires root and GNU time.
 */
import { chmod, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { formatKey, newKey } from '@systole/machine/backups/key-file';
import { run as runProgram } from '@systole/machine/backups/programs';
import { sh as quoted } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { chosen, median, positiveInteger, spread } from '../lab/figures.ts';
import { buildPrograms } from '../support/build.ts';
import { type Kind, kinds } from './backup/kinds.ts';

interface Sample {
  readonly wallS: number;
  readonly cpuS: number;
  /** Of the largest process. */
  readonly peakMb: number;
}

interface Settings {
  readonly megabytes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly taskProgram: string;
}

/** The key and restic's cache stay off this machine, and the location counts as a mount. */
const isolation = `mount -t overlay overlay -o lowerdir=$root/etc:/etc /etc; mount --bind cache /var/cache; mount --bind location location
exec /usr/bin/time -o time -f '%e %U %S %M' bash -ec "$0"`;

async function openSite(kind: Kind, { megabytes, seconds, taskProgram }: Settings) {
  const [root, key] = [await mkdtemp('/var/tmp/systole-bench-'), newKey()];
  const env = {
    root,
    megabytes: String(megabytes),
    seconds: String(seconds),
    RESTIC_PASSWORD: key.resticPassword,
    RESTIC_CACHE_DIR: `${root}/cache`,
  };
  const sh = (script: string): Promise<string> => runProgram(['bash', '-ec', script], { cwd: root, env });
  const target: BackupTarget = {
    service: 'shop',
    location: `${root}/location`,
    keepMs: 86_400_000,
    resource: 'shop',
    parameters: {},
    paths: [],
    mounts: [],
    ...kind.target(root),
  };
  await chmod(root, 0o1777);
  await sh('mkdir -p etc/systole');
  await writeFile(`${root}/etc/systole/backup.key`, formatKey(key), { mode: 0o600 });
  return {
    sh,
    /** The script that runs one of the daemon's tasks. */
    task: (name: string): string =>
      quoted`echo ${JSON.stringify({ task: { name: `backup-${name}`, input: { target, id: 'ID' } }, socket: '/nowhere' })} | ${process.execPath} ${taskProgram}`,
    measure: async (script: string): Promise<Sample> => {
      await runProgram(['unshare', '--mount', 'sh', '-ec', isolation, script], { cwd: root, env });
      const [wallS = 0, user = 0, system = 0, peakKib = 0] = (await readFile(`${root}/time`, 'utf8'))
        .split(' ')
        .map(Number);
      return { wallS, cpuS: user + system, peakMb: peakKib / 1024 };
    },
    [Symbol.asyncDispose]: async () => void (await sh(`${kind.stop} || true; rm -rf $root`)),
  };
}

type Site = Awaited<ReturnType<typeof openSite>>;

function print(what: string, own: readonly Sample[], byHand: readonly Sample[]): void {
  const compare = (figure: keyof Sample, digits: number): string => {
    const [ours = [], theirs = []] = [own, byHand].map((all) => all.map((one) => one[figure]));
    return `${spread(ours, digits)}, by hand ${spread(theirs, digits)}: ${(median(ours) / median(theirs)).toFixed(2)} times`;
  };
  console.log(
    `  ${what}\n    wall s: ${compare('wallS', 1)}\n    CPU s: ${compare('cpuS', 1)}\n    peak MB: ${compare('peakMb', 0)}`,
  );
}

const emptyLocations = 'rm -rf location by-hand cache; mkdir location by-hand cache; sync -f .';

async function compareWithTool({ sh, task, measure }: Site, kind: Kind, rounds: number): Promise<void> {
  const [backups, restores, toolBackups, toolRestores]: readonly [Sample[], Sample[], Sample[], Sample[]] = [
    [],
    [],
    [],
    [],
  ];
  for (let round = 0; round < rounds; round++) {
    await sh(`${emptyLocations}; ${kind.initialize}`);
    toolBackups.push(await measure(kind.backUp));
    toolRestores.push(await measure(`${kind.restore}\nsync -f restored`));
    await sh('rm -rf restored by-hand cache; mkdir cache');
    await measure(`${task('archive')}; sync -f .`);
    backups.push(await measure(['archive', 'take', 'archive'].map(task).join('\n')));
    restores.push(await measure(task('stage')));
    await measure(task('unstage'));
  }
  print('backup', backups, toolBackups);
  print('restore', restores, toolRestores);
}

async function measureUploads({ sh, task, measure }: Site, load: string, rounds: number): Promise<void> {
  const [without, beside, uploads]: readonly [number[], number[], Sample[]] = [[], [], []];
  for (let round = 0; round < rounds; round++) {
    await measure(task('archive'));
    without.push(Number(await sh(load)));
    const [rate, upload] = await Promise.all([sh(load), measure(task('archive'))]);
    beside.push(Number(rate));
    uploads.push(upload);
  }
  const of = (figure: keyof Sample, digits: number): string =>
    spread(
      uploads.map((one) => one[figure]),
      digits,
    );
  console.log(
    `  commits per second: ${spread(beside)}, without uploads ${spread(without)}: ${(median(beside) / median(without)).toFixed(2)} times`,
  );
  console.log(`  one upload: ${of('wallS', 1)} s, ${of('cpuS', 1)} s of CPU time, ${of('peakMb', 0)} MB`);
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      megabytes: { type: 'string', default: '100' },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '30' },
    },
  });
  const settings = {
    megabytes: positiveInteger('--megabytes', values.megabytes),
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: values.seconds === '0' ? 0 : positiveInteger('--seconds', values.seconds),
    taskProgram: join(await buildPrograms(), '../packages/machine/src/task.js'),
  };
  for (const [name, kind] of chosen(kinds, values.only)) {
    await using site = await openSite(kind, settings);
    await site.sh(kind.create);
    console.log(`${name}, ${settings.megabytes} MB:`);
    await compareWithTool(site, kind, settings.rounds);
    if (kind.load !== undefined && settings.seconds > 0) await measureUploads(site, kind.load, settings.rounds);
  }
}
