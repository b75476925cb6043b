import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { type ActivitySample, isWorking, sampleActivity } from '../agents/check/activity.ts';

const sample = (
  atMs: number,
  ...processes: (readonly [pid: number, cpuMs: number, bytes: number])[]
): ActivitySample => ({
  atMs,
  processes: new Map(processes.map(([pid, cpuMs, bytes]) => [pid, { cpuMs, bytes }])),
});

test.for([
  ['is frozen', false, sample(2500, [1, 9000, 5000], [2, 700, 0])],
  ['only runs its timers and writes a log line', false, sample(2500, [1, 9030, 5400], [2, 700, 0])],
  ['computes', true, sample(2500, [1, 9400, 5000], [2, 700, 0])],
  ['copies a file', true, sample(2500, [1, 9000, 5_000_000], [2, 700, 0])],
  ['has replaced a worker with one that computes', true, sample(2500, [1, 9000, 5000], [3, 400, 0])],
] as const)('a service that %s is working: %s', ([, expected, after]) => {
  expect(isWorking(sample(0, [1, 9000, 5000], [2, 700, 0]), after)).toBe(expected);
});

test(
  'a sample has the processes with the mark, and counts their work',
  skipIf(needs('CAP_SYS_NICE').unmet),
  async () => {
    const mark = 977;
    const slack = Number(readFileSync('/proc/self/timerslack_ns', 'utf8')) + mark;
    const script = `echo ${slack} >/proc/$$/timerslack_ns; i=0; while [ $i -lt 200000 ]; do i=$((i + 1)); done; echo; read -r _`;
    const child = spawn('sh', ['-c', script]);
    onTestFinished(() => void child.kill());
    await once(child.stdout, 'data');
    const { processes } = await sampleActivity({ mark, unit: 'no-such.service' });

    expect([...processes.keys()]).toEqual([child.pid]);
    expect(Math.min(...Object.values(processes.get(child.pid ?? 0) ?? { none: 0 }))).toBeGreaterThan(0);
  },
);
