/** `systole sbd` on file-backed disks, without a daemon. */
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { diskFolder, newDiskFile } from '../../../../test/support/disk-folder.ts';

const program = fileURLToPath(new URL('../../bin/systole.js', import.meta.url));
const directory = diskFolder('sbd');
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

const file = join(directory, 'systole.yaml');
const disk = newDiskFile(directory, 'disk');
writeFileSync(
  file,
  '# by hand\ncluster: trial\nnode: n1\nlinks:\n  - { address: 127.0.0.1, multicast: 239.255.77.9 }\n',
);

function systole(...words: readonly string[]): { readonly code: number | null; readonly text: string } {
  const options = ['--config', file, '--socket', join(directory, 'none')];
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...options, ...words], { encoding: 'utf8' });
  return { code: status, text: `${stdout}${stderr}` };
}

test(
  'initializes a disk, adds it to the node configuration, and overwrites nothing without confirmation',
  { timeout: 180_000 }, // runs a dozen processes in sequence
  () => {
    expect(systole('sbd', 'device', 'add', disk).text).toContain('Cannot prompt for confirmation');
    expect(systole('--force', 'sbd', 'device', 'add', disk, 'watchdog-timeout=3')).toMatchObject({ code: 0 });
    expect(systole('sbd', 'device', 'add', disk).text).toContain('is already initialized');
    expect(systole('sbd', 'status').text).toContain(`disk ${disk}: watchdog 3 s, msgwait 6 s`);
    expect(systole('sbd', 'message', 'n1', 'test')).toMatchObject({ code: 1 });
    expect(systole('sbd', 'configure', 'watchdog-device=/dev/watchdog', 'start=clean')).toMatchObject({ code: 0 });
    expect(systole('sbd', 'configure', 'colour=blue').text).toContain('unknown setting "colour"');
    expect(systole('sbd').text).toContain('watchdog: /dev/watchdog, not armed');
    const text = readFileSync(file, 'utf8');
    expect(text).toContain('# by hand');
    expect(text).toContain('start: clean');
    expect(systole('sbd', 'device', 'remove', '/dev/other').text).toContain('is not a configured disk');
    expect(systole('sbd', 'device', 'remove', disk)).toMatchObject({ code: 0 });
    expect(readFileSync(file, 'utf8')).not.toContain('disks');
    expect(systole('--force', 'sbd', 'purge')).toMatchObject({ code: 0 });
    expect(readFileSync(file, 'utf8')).not.toContain('watchdog');
  },
);

test('a JSON configuration file stays JSON and keeps its socket setting', () => {
  const other = join(directory, 'other.yaml');
  writeFileSync(other, JSON.stringify({ cluster: 'trial', node: 'n1', run: directory, links: [] }));
  const run = (...words: readonly string[]) =>
    spawnSync(process.execPath, [program, '--config', other, ...words], { encoding: 'utf8' });
  expect(run('sbd', 'configure', 'watchdog-timeout=5s').status).toBe(0);
  expect(JSON.parse(readFileSync(other, 'utf8'))).toMatchObject({ watchdog_timeout: '5s' });
  expect(run('status').stderr).toContain(join(directory, 'systole.sock'));
});
