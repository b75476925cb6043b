/**
 * The version of a build, such as `0.4.0+20261227044046.df971924`: the release, then the commit's time in UTC and its
 * abbreviated hash. apt and rpm order builds by that time, which a shallow clone knows as well as a full one.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const manifestVersion = (directory: string): string =>
  (JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { readonly version: string }).version;

/** If the sources are not exactly a commit, the build time makes the version higher than that of earlier builds. */
export function buildVersion(root: string, now: Date): string {
  const release = manifestVersion(root);
  if (!existsSync(join(root, '.git'))) return `${release}+${timestamp(now)}`;
  try {
    return `${release}+${describeCommit(root, now)}`;
  } catch (error) {
    console.warn(`warning: the version will not name a commit, because Git failed: ${(error as Error).message}`);
    return `${release}+${timestamp(now)}`;
  }
}

function describeCommit(root: string, now: Date): string {
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['--no-optional-locks', '-C', root, ...args], {
      encoding: 'utf8',
      stdio: 'pipe',
    }).trim();
  const [seconds, hash = ''] = git('log', '-1', '--no-show-signature', '--format=%ct %H').split(' ');
  const commit = `${timestamp(new Date(Number(seconds) * 1000))}.${hash.slice(0, 8)}`;
  return git('status', '--porcelain', '--untracked-files=no') === '' ? commit : `${commit}.dirty${timestamp(now)}`;
}

const timestamp = (date: Date): string => date.toISOString().replaceAll(/\D/gu, '').slice(0, 14);
