/** A resource with `data-mounts` starts only while those file systems are mounted. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mountCheckOf, standardPlaces } from '../src/index.ts';
import { exitReason } from '../src/result.ts';

const places = standardPlaces({ ra: join(import.meta.dirname, '..'), stonith: '/nowhere' });
const plain = import.meta.dirname;

function run(operation: string, mounts: string, storage = 'shared', env = process.env) {
  const agent = { class: 'ocf', provider: 'systole', type: 'command' } as const;
  const context = { agent, resource: 'wiki', operation, intervalMs: 0, timeoutMs: 1, node: 'n1', nodeId: '1' };
  const meta = { data_mounts: mounts, data_storage: storage };
  const wrapper = mountCheckOf({ ...context, parameters: {}, meta }, { kind: 'ocf', path: 'echo' }, places);
  const [program, ...args] = [...wrapper, 'echo', operation];
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8', env });
  return { status, stdout, reason: exitReason(stderr) };
}

test('the agent starts if every mount is present', () => {
  expect(run('start', '/proc:/dev')).toEqual({ status: 0, stdout: 'start\n' });
});

test.for([plain, '/no such:directory'])('the start fails, and names the way forward, without %s', (point) => {
  expect(run('start', `/proc:${point}`)).toEqual({
    status: 1,
    stdout: '',
    reason: `${point} is not mounted. Mount it or, if the data has moved, run: systole --force resource meta wiki delete data-mounts`,
  });
});

test('a mount that was only found is required on the nodes that have it in fstab', () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'systole-fstab-'));
  const env = { ...process.env, LIBMOUNT_FSTAB: join(directory.path, 'fstab') };
  writeFileSync(env.LIBMOUNT_FSTAB, 'files:/wiki /srv/wiki nfs defaults 0 0\n');
  expect(['/srv/wiki', '/srv/shop'].map((point) => run('start', point, 'auto', env).status)).toEqual([1, 0]);
});

test.for(['stop', 'monitor'])('%s does not depend on the mounts', (operation) => {
  expect(run(operation, plain).status).toBe(0);
});
