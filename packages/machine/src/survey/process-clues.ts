/** Derives further places to search for data from a service's running processes: their users' directories, and Samba's shares. */
import { readFile } from 'node:fs/promises';
import { ignoreCodes } from '@systole/kernel';
import { statOf } from '@systole/linux/processes/process-stat';
import { type Account, localAccounts } from '@systole/linux/system/accounts';
import { runFile } from '../system/run-file.ts';
import { inspectionMs } from '../system/systemctl.ts';
import { likelyState, type StateClues } from './local-state.ts';

/** The workers of a large service all have the same user. */
const processesMax = 200;

/** A process may exit while it is inspected. */
const textOf = async (path: string): Promise<string> =>
  (await readFile(path, 'utf8').catch(ignoreCodes('ENOENT', 'ESRCH', 'EACCES'))) ?? '';

/** A service that names its data directory gets no guesses, because other instances may share its user. */
export async function withProcessClues(clues: StateClues): Promise<StateClues> {
  if (clues.pids.length === 0 || (clues.certain ?? []).length > 0) return clues;
  const pids = clues.pids.slice(0, processesMax);
  const uids = new Set<number>();
  for (const pid of pids) {
    const uid = /^Uid:\s+\d+\s+(\d+)/mu.exec(await textOf(`/proc/${pid}/status`))?.[1];
    if (uid !== undefined) uids.add(Number(uid));
  }
  const { likely, homes } = cluesOfUsers(uids, localAccounts('passwd'));
  const smbd = pids.find((pid) => statOf(pid)?.name === 'smbd');
  const certain = smbd === undefined ? [] : await sharesOf(smbd);
  return { ...clues, certain, likely: [...clues.likely, ...likely], homes };
}

/** A daemon often switches to its user by itself, so its unit does not name one. */
export function cluesOfUsers(
  uids: ReadonlySet<number>,
  accounts: readonly Account[],
): Required<Pick<StateClues, 'likely' | 'homes'>> {
  const users = accounts
    .map(({ name, id, home }) => ({ name, uid: id, path: home }))
    .filter(({ uid }) => uid !== 0 && uids.has(uid));
  const isState = ({ path }: { readonly path: string }): boolean => /^\/var\/(?:mail|(?:lib|spool)\/.+)$/u.test(path);
  return {
    likely: users.flatMap((user) => [...likelyState(user.name), ...(isState(user) ? [user.path] : [])]),
    homes: users.filter((user) => !isState(user) && user.path.startsWith('/')).map(({ path, uid }) => ({ path, uid })),
  };
}

/** smbd opens a share only while a client uses it. Empty if `testparm` is missing, or rejects the configuration. */
async function sharesOf(pid: number): Promise<readonly string[]> {
  const file = /\0(?:-s\0?|--configfile[=\0])(\/[^\0]+)/u.exec(await textOf(`/proc/${pid}/cmdline`))?.slice(1) ?? [];
  return await runFile('testparm', ['--suppress-prompt', ...file], { timeout: inspectionMs }).then(
    ({ stdout }) => writableShares(stdout),
    () => [],
  );
}

/** Reads the output of `testparm`. A path with a substitution, such as /srv/%U, is cut at the last directory before it. */
export function writableShares(dump: string): readonly string[] {
  const sections = dump.split(/^(?=\[)/mu);
  const global = sections.find((section) => section.startsWith('[global]')) ?? '';
  return sections
    .filter((section) => section !== global)
    .flatMap((section) => {
      const value = (name: string): string | undefined =>
        new RegExp(`^\\t${name} = ?(.*)$`, 'mu').exec(`${section}\n${global}`)?.[1];
      const isWritable = value('read only') === 'No' || (value('write list') ?? '') !== '';
      const path = value('path') ?? (section.startsWith('[homes]') ? '/home' : '');
      const directory = path.replace(/\/[^/]*%.*/u, '');
      return isWritable && value('printable') !== 'Yes' && directory.startsWith('/') ? [directory] : [];
    });
}
