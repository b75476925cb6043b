/** `npm run sandbox`, with the faults that its prompt offers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { root } from '../support/repository.ts';

test('the sandbox fences a node that is split off, and takes it back', { timeout: 400_000 }, async () => {
  const sandbox = spawn(process.execPath, [join(root, 'examples/demo/main.ts'), '--sandbox']);
  const exited = once(sandbox, 'exit');
  onTestFinished(async () => {
    sandbox.kill();
    await exited;
  });
  let output = '';
  for (const stream of [sandbox.stdout, sandbox.stderr]) stream.on('data', (text) => (output += String(text)));
  const type = (lines: string, expected: RegExp): Promise<void> => {
    output = '';
    sandbox.stdin.write(`${lines}\n`);
    return vi.waitFor(() => expect(output).toMatch(expected), 180_000);
  };

  await type('', /stop the cluster and delete it/u);
  expect(output).not.toMatch(/quorum lost/u);
  await type('split n4', /usage: split n1\|n2\|n3/u);
  await type('split n2', /n2 was fenced/u);
  await type('heal\non n2', /n2 is a member/u);
  await type('systole status', /Cluster demo, with quorum/u);
  sandbox.stdin.write('quit\n');
  expect(await exited).toEqual([0, null]);
});
