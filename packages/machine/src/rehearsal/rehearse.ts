/**
 * Decides whether this machine could start a unit or a command. It starts a no-op with the service's user, directory and search path,
 * and checks the program from there. It never involves systemd, so it cannot start a unit or a dependency.
 */
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import process from 'node:process';
import { ignoreCodes } from '@systole/kernel';
import { literalValue, parseCommandEnvironment } from '@systole/ra/environment-file';
import { findAccount } from '../system/find-account.ts';
import { type RunFailure, runFile } from '../system/run-file.ts';
import type { Launch } from './launch.ts';

/** Why a start would fail. A `path` is absolute. */
export type StartObstacle =
  | { readonly code: 'unitNotLoaded'; readonly unit: string; readonly loadState: string }
  | { readonly code: 'noUser'; readonly user: string }
  | { readonly code: 'noDirectory' | 'noEnvironmentFile' | 'noProgram' | 'notExecutable'; readonly path: string }
  | { readonly code: 'directoryDenied' | 'programDenied'; readonly path: string; readonly user: string }
  | { readonly code: 'notInPath'; readonly program: string };

export interface Rehearsal {
  readonly obstacles: readonly StartObstacle[];
  /** The file that a search for the program has found. */
  readonly found?: string;
}

const exit = { directory: 71, notInPath: 72, program: 73 } as const;

/** The settings arrive in the environment, where other users cannot read them, and are evaluated without privileges. */
const noOp = `cd "$1" 2>/dev/null || exit ${exit.directory}
[ -n "$2" ] || exit 0
PATH=$_path
[ -z "$_environment" ] || eval "export $_environment"
case $2 in */*) [ -x "$2" ] || exit ${exit.program} ;; *) command -v -- "$2" || exit ${exit.notInPath} ;; esac`;

/** Assignments that could run a program are not evaluated. */
const runsPrograms = /[`;&|<>(\n]/;

const statOf = (path: string) => stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP'));

/** `timeoutMs` applies to each process. @throws if one cannot run or times out, which says nothing about the service. */
export async function rehearse(launch: Launch, timeoutMs: number): Promise<Rehearsal> {
  const { unit, user, hasPlainAccess, directory = '/', mayCreateDirectory = false, program = '' } = launch;
  if (unit !== undefined && unit.loadState !== 'loaded')
    return { obstacles: [{ code: 'unitNotLoaded', unit: unit.name, loadState: unit.loadState }] };
  const obstacles: StartObstacle[] = [];
  const account = user === undefined ? undefined : await findAccount('passwd', user, timeoutMs);
  if (user !== undefined && account === undefined) obstacles.push({ code: 'noUser', user });
  const hasDirectory = (await statOf(directory))?.isDirectory() === true;
  if (!hasDirectory && !mayCreateDirectory) obstacles.push({ code: 'noDirectory', path: resolve(directory) });
  const path = program.includes('/') ? resolve(directory, program) : undefined;
  const unusable = path === undefined ? undefined : await programObstacle(path);
  if (unusable !== undefined) obstacles.push(unusable);
  for (const file of launch.environmentFiles)
    if ((await statOf(file)) === undefined) obstacles.push({ code: 'noEnvironmentFile', path: file });

  const search = path === undefined && program !== '' ? await searchSettings(launch, obstacles) : undefined;
  const ids = hasPlainAccess && account !== undefined && account.id !== 0 ? account : undefined;
  // The tests above already apply to root.
  if (ids === undefined && search === undefined) return { obstacles };
  const checked = search === undefined ? (unusable === undefined && path) || '' : program;
  const shell = ['-c', noOp, 'systole-rehearsal', hasDirectory ? directory : '/', checked];
  const options = { timeout: timeoutMs, env: { PATH: process.env['PATH'], HOME: account?.home, ...search } };
  try {
    const { stdout } = await (ids === undefined
      ? runFile('/bin/sh', shell, options)
      : runFile('setpriv', [`--reuid=${ids.id}`, `--regid=${ids.gid}`, '--init-groups', '/bin/sh', ...shell], options));
    return { obstacles, ...(stdout.startsWith('/') && { found: stdout.trimEnd() }) };
  } catch (error) {
    const { code } = error as RunFailure;
    if (code === exit.notInPath) obstacles.push({ code: 'notInPath', program });
    else if (code === exit.directory)
      obstacles.push({ code: 'directoryDenied', path: resolve(directory), user: user ?? '' });
    else if (code === exit.program) obstacles.push({ code: 'programDenied', path: checked, user: user ?? '' });
    else throw error;
    return { obstacles };
  }
}

async function programObstacle(path: string): Promise<StartObstacle | undefined> {
  const found = await statOf(path);
  if (found === undefined) return { code: 'noProgram', path };
  return found.isFile() && (found.mode & 0o111) !== 0 ? undefined : { code: 'notExecutable', path };
}

/** What decides where the shell searches for the program. Undefined if that is unknown. */
async function searchSettings(
  { environmentFiles, environment = '', hasUnknownEnvironment = false }: Launch,
  obstacles: readonly StartObstacle[],
): Promise<NodeJS.ProcessEnv | undefined> {
  const setsPath = /\bPATH=/.test(environment);
  const isUnread = hasUnknownEnvironment || obstacles.some(({ code }) => code === 'noEnvironmentFile');
  if (isUnread || (setsPath && runsPrograms.test(environment))) return undefined;
  let path = process.env['PATH'];
  for (const file of environmentFiles)
    for (const one of parseCommandEnvironment(await readFile(file, 'utf8')).assignments)
      if (one.name === 'PATH') path = literalValue(one);
  return { _path: path, _environment: setsPath ? environment : '' };
}

/** For the refusal of a `service` command. */
export function describeObstacle(obstacle: StartObstacle): string {
  switch (obstacle.code) {
    case 'unitNotLoaded': {
      const { unit, loadState } = obstacle;
      if (loadState === 'not-found') return `the unit ${unit} is not installed`;
      if (loadState === 'masked') return `the unit ${unit} is masked; run: systemctl unmask ${unit}`;
      return `the unit ${unit} cannot be loaded (${loadState}); see: systemctl status ${unit}`;
    }
    case 'noUser':
      return `the user ${obstacle.user} does not exist`;
    case 'noDirectory':
      return `the directory ${obstacle.path} does not exist`;
    case 'noEnvironmentFile':
      return `the environment file ${obstacle.path} does not exist`;
    case 'noProgram':
      return `the program ${obstacle.path} does not exist`;
    case 'notExecutable':
      return `the program ${obstacle.path} is not executable`;
    case 'directoryDenied':
      return `the user ${obstacle.user} cannot enter ${obstacle.path}; see: namei -l ${obstacle.path}`;
    case 'programDenied':
      return `the user ${obstacle.user} cannot run ${obstacle.path}; see: namei -l ${obstacle.path}`;
    case 'notInPath':
      return `the program ${obstacle.program} is not in the service's PATH; install it, or specify its full path`;
  }
}
