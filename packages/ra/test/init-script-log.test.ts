import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';

const directory = mkdtempSync(join(tmpdir(), 'systole-logs-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const logOf = (name: string): string =>
  execFileSync(join(import.meta.dirname, '../drivers/init-script-log'), [name], {
    encoding: 'utf8',
    env: { PATH: '/usr/bin:/bin', SYSTOLE_LOG_DIRECTORY: directory },
  });

test('prints the end of a log file that was just written', () => {
  const file = join(directory, 'fresh-service', 'error.log');
  mkdirSync(join(directory, 'fresh-service'));
  writeFileSync(file, Array.from({ length: 5000 }, (_, index) => `line ${index}\n`).join(''));
  expect(logOf('fresh-service')).toBe(`End of ${file}:\nline 4995\nline 4996\nline 4997\nline 4998\nline 4999\n`);
});

test('prints nothing for an old log file, a symbolic link, or a service without a log', () => {
  writeFileSync(join(directory, 'old-service.log'), 'an earlier failure\n');
  utimesSync(join(directory, 'old-service.log'), 0, 0);
  writeFileSync(join(directory, 'unrelated'), 'not a log\n');
  symlinkSync(join(directory, 'unrelated'), join(directory, 'linked-service.log'));
  expect(['old-service', 'linked-service', 'silent-service'].map(logOf)).toEqual(['', '', '']);
});
