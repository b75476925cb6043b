import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fakeIpvsadm } from '../../contract/fake-ipvsadm.ts';

const checker = join(import.meta.dirname, '../../agents/ipvs/checker/main.ts');
const service = '-t 192.0.2.100:80';
const serverLine = (host: number, weight: number): string => `-a ${service} -r 192.0.2.${host}:80 -m -w ${weight}`;

test('a change does not wait while the table is read for the monitor, and an outdated reading is discarded', async () => {
  await using cleanup = new AsyncDisposableStack();
  const directory = cleanup.adopt(mkdtempSync(join(tmpdir(), 'systole-ipvs-')), (path) =>
    rmSync(path, { recursive: true, maxRetries: 5 }),
  );
  const pathOf = (name: string): string => join(directory, name);
  const read = (name: string): string => (existsSync(pathOf(name)) ? readFileSync(pathOf(name), 'utf8') : '');
  const poll = (name: string) => expect.poll(() => read(name), { timeout: 20_000 });
  const table = [`-A ${service} -s rr`, serverLine(1, 1), serverLine(2, 1)];
  const slowListing = '-S) cat table; while [ -e slow ]; do echo yes >listing; sleep 0.05; done ;;';
  mkdirSync(pathOf('drained'));
  writeFileSync(pathOf('ipvsadm'), fakeIpvsadm(directory).replace('-S) cat table ;;', slowListing), { mode: 0o755 });
  writeFileSync(pathOf('table'), `${table.join('\n')}\n`);
  writeFileSync(pathOf('names'), `${service}\n`);
  writeFileSync(pathOf('rules'), table.toSpliced(1, 0, `maintenance ${pathOf('drained')}`).join('\n'));
  const child = spawn(process.execPath, [checker, pathOf('rules'), pathOf('health')], {
    env: { PATH: `${directory}:${process.env['PATH']}` },
    stdio: 'ignore',
  });
  const exited = once(child, 'exit');
  cleanup.defer(async () => {
    child.kill();
    await exited;
  });
  await expect.poll(() => existsSync(pathOf('health')), { timeout: 20_000 }).toBe(true);

  writeFileSync(pathOf('slow'), '');
  writeFileSync(pathOf('drained/192.0.2.1'), '');
  await poll('listing').toContain('yes');
  writeFileSync(pathOf('drained/192.0.2.2'), '');
  await poll('table').toContain(serverLine(2, 0));
  expect(read('generation')).toBe('changing\n');

  rmSync(pathOf('slow'));
  await poll('generation').toBe('2\n');
  expect(read('kernel')).toContain(serverLine(2, 0));
}, 60_000);
