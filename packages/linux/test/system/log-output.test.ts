import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { LogOutput } from '../../src/system/log-output.ts';

function blockedReader(): { output: LogOutput; written: string[]; dropped: number[]; finish: (error?: Error) => void } {
  const [written, dropped]: [string[], number[]] = [[], []];
  const waiting: ((error?: Error) => void)[] = [];
  const output = new LogOutput(
    (lines, done) => {
      written.push(lines);
      waiting.push(done);
    },
    (count) => dropped.push(count),
  );
  return { output, written, dropped, finish: (error) => waiting.shift()?.(error) };
}

test('a blocked reader costs at most 4 MiB, and learns how many lines it missed', () => {
  const { output, written, dropped, finish } = blockedReader();
  const line = `${'x'.repeat(1023)}\n`;
  output.write('first\n');
  for (let count = 0; count < 5000; count++) output.write(line);
  expect(written).toEqual(['first\n']);
  finish();
  expect(written[1]).toHaveLength(4096 * line.length);
  expect(dropped).toEqual([5000 - 4096]);
});

test('lines that could not be written are reported after the next write that succeeds', () => {
  const { output, dropped, finish } = blockedReader();
  output.write('lost\n');
  finish(new Error('ENOSPC'));
  expect(dropped).toEqual([]);
  output.write('kept\n');
  finish();
  expect(dropped).toEqual([1]);
});

test('a program whose standard output nobody reads keeps running', async () => {
  const program = `
    import { createLogger } from ${JSON.stringify(import.meta.resolve('../../src/system/log.ts'))};
    const log = createLogger('info', 'n1', 'test');
    for (let line = 0; line < 2000; line++) log.info('x'.repeat(1000));
    setImmediate(() => process.stderr.write('alive', () => process.exit(0)));
  `;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program]);
  try {
    const [[said], [code]] = await Promise.all([once(child.stderr, 'data'), once(child, 'exit')]);
    expect([String(said), code]).toEqual(['alive', 0]);
  } finally {
    child.kill('SIGKILL');
    child.stdout.destroy();
  }
});
