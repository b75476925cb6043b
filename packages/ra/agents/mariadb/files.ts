/**
 * Replaces the contents of the data directory, and reports the data that was kept. New data is complete before any old file moves, and
 * the name of its directory records each step, so that the next start completes an interrupted replacement.
 */
import { readdir } from 'node:fs/promises';
import { byCodeUnit, ignoreCodes } from '@systole/kernel';
import { type Kept, keptDataSetsMax } from '../../src/replication/rejoin.ts';
import type { MariadbServer } from './server.ts';
import { relayLog, unsynced, unverified } from './settings.ts';

export const keptName = (): string => `kept-${new Date().toISOString().replaceAll(/[-:]|\.\d+/gu, '')}`;

/** The old data goes here if it need not be kept. The sender deletes it in the background. */
export const discarded = 'discarded';

export const namesIn = async (directory: string): Promise<readonly string[]> =>
  (await readdir(directory).catch(ignoreCodes('ENOENT'))) ?? [];

export const isUnverified = async ({ layout }: MariadbServer): Promise<boolean> =>
  (await namesIn(layout.work)).includes(unverified);

/** The last step of a script that has filled the directory `incoming`. */
export const completeIncoming = 'find incoming -exec sync {} +; mv incoming ready; sync .';

/** Files that are not the server's, such as logs and certificates, stay where they are. */
const installScript = `
if [ -d accepted ]; then
  old=$(cat accepted/.target)
  mkdir -p "$old"
  for path in ../*; do
    case \${path#../} in
    lost+found) ;;
    ib* | undo[0-9]* | aria_log* | ddl*.log | tc.log | *.info | *_upgrade_info | "$1".* | ${relayLog}.*) mv "$path" "$old" ;;
    *) if [ -d "$path" ] && [ -O "$path" ] || [ -e "accepted/\${path#../}" ]; then mv "$path" "$old"; fi ;;
    esac
  done
  sync .. "$old"
  rmdir --ignore-fail-on-non-empty "$old"
  mv accepted installing
  sync .
fi
if [ -d installing ]; then
  find installing -mindepth 1 -maxdepth 1 ! -name '.*' -exec mv -t .. {} +
  [ ! -e installing/.gtids ] || mv installing/.gtids gtids
  rm -f ${unverified} ${unsynced}
  sync .. .
  rm -r installing
fi`;

/** From here on, the data in `ready` replaces the server's. Requires a stopped server. */
export async function accept(server: MariadbServer, target: string, gtids: string | undefined): Promise<void> {
  const script = `echo "$1" >ready/.target; [ -z "$2" ] || echo "$2" >ready/.gtids; sync ready/.target \${2:+ready/.gtids} ready; mv ready accepted; sync .`;
  await server.script(script, target, gtids ?? '');
}

async function install(server: MariadbServer): Promise<void> {
  const { work, binaryLog } = server.layout;
  const names = await namesIn(work);
  if (names.includes('accepted') || names.includes('installing')) await server.script(installScript, binaryLog);
}

export async function discardIncoming(server: MariadbServer): Promise<void> {
  const names = await namesIn(server.layout.work);
  if (names.includes('incoming') || names.includes('ready')) await server.script('rm -rf incoming ready');
}

/** Afterwards, the directory has a server's data. An empty one gets a fresh installation. */
export async function prepareData(server: MariadbServer): Promise<void> {
  const { instance, settings, layout } = server;
  if (!(await namesIn(layout.directory)).includes('.systole')) {
    if ((await namesIn(layout.directory)).length === 0)
      await instance.run(['install', '-d', '-o', settings.user, '-m', '755', layout.directory]);
    await instance.runAsUser('mkdir', '-m', '700', layout.work);
  }
  await install(server);
  await discardIncoming(server);
  await expireKept(server);
  if ((await namesIn(layout.directory)).some((name) => name === 'mysql' || name.startsWith('ibdata'))) return;
  const script = `mariadb-install-db "$@" --datadir="$PWD/incoming" --tmpdir="$PWD" --skip-log-bin --skip-test-db --skip-name-resolve \\
  --max-join-size=18446744073709551615 --loose-skip-sql-safe-updates >install.log 2>&1 ||
  { echo "cannot create the system tables: $(grep -im 1 error install.log); see $PWD/install.log" >&2; exit 1; }
${completeIncoming}`;
  await server.script(script, ...settings.defaults);
  await accept(server, keptName(), undefined);
  await install(server);
}

/** How many of each kind of kept data a server has, by the end of the name. Only a whole data set is never deleted. */
const keptMax = { '': keptDataSetsMax, '-writes': 2, '-binlog': 10 } as const;

async function keptWith({ layout }: MariadbServer, suffix: keyof typeof keptMax): Promise<readonly string[]> {
  const pattern = new RegExp(`^kept-\\w+${suffix}$`, 'u');
  return (await namesIn(layout.work)).filter((name) => pattern.test(name)).toSorted(byCodeUnit);
}

/** The data stays in place until the copy is complete, and is then moved aside. Returns the reason if there is no room. */
export async function keepOldData(server: MariadbServer, kind: Kept): Promise<string | undefined> {
  if (kind === 'dataset' && (await keptWith(server, '')).length >= keptMax[''])
    return `it already keeps ${keptMax['']} old data sets; delete one in ${server.layout.work}`;
  server.instance.marks.set('keep', kind === 'writes' ? '-writes' : '');
  return undefined;
}

/** The sender deletes the oldest ones in the background when it starts. */
async function expireKept(server: MariadbServer): Promise<void> {
  for (const suffix of ['-writes', '-binlog'] as const)
    for (const name of (await keptWith(server, suffix)).slice(0, -keptMax[suffix])) {
      await server.script(`mkdir -p ${discarded}; mv "$1" ${discarded}`, name);
      server.instance.call.log(`deleted ${server.layout.work}/${name}: only the last ${keptMax[suffix]} are kept`);
    }
}

export async function reportKept({ instance, layout: { work } }: MariadbServer): Promise<void> {
  const names = (await namesIn(work)).filter((name) => name.startsWith('kept-')).toSorted(byCodeUnit);
  await instance.reportKept(
    `mariadb-kept-${instance.resource}`,
    names.map((name) => `${work}/${name}`),
  );
}
