import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { version } from '../../packages/kernel/src/version.ts';
import { buildVersion, manifestVersion } from '../../packaging/version.ts';
import { root } from '../support/repository.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-version-'));
afterAll(() => rmSync(directory, { recursive: true }));

const comparisons = {
  dpkg: (older: string, newer: string) => spawnSync('dpkg', ['--compare-versions', older, 'lt', newer]).status === 0,
  rpm: (older: string, newer: string) =>
    execFileSync('rpm', ['--eval', `%{lua:print(rpm.vercmp("${older}", "${newer}"))}`], { encoding: 'utf8' }) ===
    '-1\n',
};

/** The versions of successive builds, of which the last is from a shallow clone. */
function successiveVersions(name: string): readonly string[] {
  const [full, shallow] = [join(directory, name), join(directory, `${name}-shallow`)];
  const git = (date: string, ...args: readonly string[]): string =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], {
      env: { PATH: process.env['PATH'], GIT_COMMITTER_DATE: date },
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const edit = (description: string): void =>
    writeFileSync(join(full, 'package.json'), JSON.stringify({ version: '0.4.0', description }));
  const commit = (date: string): string => git(date, '-C', full, 'commit', '--all', '--message', date);
  git('', 'init', full);
  edit('first');
  git('', '-C', full, 'add', '.');
  commit('2027-01-01T12:00:00+09:00');
  const first = buildVersion(full, new Date('2030-01-01'));
  expect(first).toBe(`0.4.0+20270101030000.${git('', '-C', full, 'rev-parse', 'HEAD').slice(0, 8)}`);
  edit('second');
  const modified = ['2027-01-01T03:10:00Z', '2027-01-01T03:20:00Z'].map((now) => buildVersion(full, new Date(now)));
  commit('2027-01-01T04:00:00+00:00');
  git('', 'clone', '--depth=1', `file://${full}`, shallow);
  const last = buildVersion(shallow, new Date('2030-01-01'));
  expect(last).toBe(buildVersion(full, new Date('2031-01-01')));
  return [first, ...modified, last];
}

test('the sources know the release of package.json', () => {
  expect(version).toBe(`${manifestVersion(root)}+source`);
});

test.for(['dpkg', 'rpm'] as const)('%s takes every later build for an upgrade', (manager, { skip }) => {
  skip(
    [manager, 'git'].some((program) => spawnSync(program, ['--version']).status !== 0),
    `needs ${manager} and git`,
  );
  const versions = ['0.1.0', ...successiveVersions(manager), '0.4.1+20260101000000.00000000'];
  const misordered = versions.slice(1).filter((newer, index) => !comparisons[manager](versions[index] ?? '', newer));
  expect(misordered).toEqual([]);
});
