/** Checks the `--env-file` of a command. The problems never quote a value, which may be a secret. */
import { constants } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { maskValue } from '@systole/cib';
import { ignoreCodes, sh } from '@systole/kernel';
import { type Assignment, literalValue, parseCommandEnvironment } from '@systole/ra/environment-file';

const isSecret = ({ name, value }: Assignment): boolean =>
  value !== '' && !/_(?:FILE|PATH|DIR)$/.test(name) && (name.endsWith('CLI_AUTH') || maskValue(name, value) !== value);

/** `path` has no symbolic links. */
async function isOpenToAll(path: string, permission = constants.S_IROTH): Promise<boolean> {
  if (((await stat(path)).mode & permission) === 0) return false;
  return path === '/' || (await isOpenToAll(dirname(path), constants.S_IXOTH));
}

/** The rehearsal reports a file that cannot be read. */
export async function environmentFileProblems(file: string | undefined): Promise<readonly string[]> {
  if (file === undefined) return [];
  const found = await stat(file).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP'));
  if (found?.isFile() !== true) return [];
  const { assignments } = parseCommandEnvironment(await readFile(file, 'latin1'));
  const ambiguous = assignments
    .filter((one) => one.quoting !== 'unbalanced' && literalValue(one) !== one.value)
    .map(
      ({ line }) =>
        `line ${line} of ${file} has a backslash that systemd would remove, but Systole keeps; put the value in single quotes, without escapes`,
    );
  const secret = assignments.find(isSecret);
  if (secret === undefined || !(await isOpenToAll(await realpath(file)))) return ambiguous;
  return [
    ...ambiguous,
    `line ${secret.line} of ${file} has a secret that every user can read; run: ${sh`chmod o-r ${file}`}`,
  ];
}
