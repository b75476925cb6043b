/** Three nodes with fencing through one shared disk. The service runs on n2. */
import { type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const byDisk = { fenceDisks: 1 } as const;
const unseen = (from: readonly number[] | undefined, forMs: number): Fault => ({
  kind: 'fenceDisk',
  disk: 1,
  fault: { kind: 'hangs', ...(from === undefined ? {} : { from }) },
  forMs,
});
const fence: Fault = { kind: 'operator', command: { type: 'fence', node: 2, action: 'reboot' } };
const cutOff: Fault = { kind: 'partition', side: [2], forMs: 20_000 };

describe('a node is fenced through a disk', () => {
  test('by the message that it reads from its slot', () => {
    const { violation, transcript } = run(plan([[3, cutOff]], byDisk), shipped);

    const lines = transcript.lines(0, 20_000).join('\n');
    expect(violation).toBeUndefined();
    expect(lines).toMatch(/n2 .*power off: n[13] wrote "reset" to disk1/);
    expect(lines).toMatch(/n2 was fenced \(reboot\) by the device disks/);
  });

  test.for([
    ['it cannot read the disk', [2, unseen([2], 25_000)], [3, cutOff]],
    [
      'it cannot read the disk, and is in the partition that requests its fencing',
      [2, unseen([2], 25_000)],
      [4.1, fence], // at 4 s the request would go to n2 itself
    ],
    ['it is paused', [3, { kind: 'pause', node: 2, forMs: 20_000 }]],
  ] as const)('by its watchdog if %s', ([, ...faults]) => {
    const { violation, transcript } = run(plan(faults, byDisk), shipped);

    const lines = transcript.lines(0, 25_000).join('\n');
    expect(violation).toBeUndefined();
    expect(lines).toMatch(/n2 .*power off: watchdog timeout/);
    expect(lines).toMatch(/n2 was fenced \(reboot\) by the device disks/);
  });

  test('only if the message can be written, and nothing is recovered until then', () => {
    const { violation, transcript } = run(
      plan(
        [
          [2, unseen(undefined, 20_000)],
          [3, cutOff],
        ],
        byDisk,
      ),
      shipped,
    );

    const lines = transcript.lines(0, 13_000).join('\n');
    expect(violation).toBeUndefined();
    expect(lines).not.toMatch(/n2 was fenced/);
    expect(lines).not.toMatch(/n[13] .*web0: stopped → starting/);
  });

  test('but not by a message that was already in its slot at boot', () => {
    const old: Fault = { kind: 'slotMessage', disk: 1, node: 2, message: 'reset' };
    const { violation, transcript } = run(
      plan(
        [
          [3, { kind: 'power', node: 2, forMs: 2000 }],
          [4, old],
        ],
        byDisk,
      ),
      shipped,
    );

    expect(violation).toBeUndefined();
    expect(transcript.lines(0, 60_000).filter((line) => /n2 +power off/.test(line))).toHaveLength(1);
  });
});

test('a disk failure does not reset a node that has quorum', () => {
  const { violation, transcript } = run(plan([[2, unseen(undefined, 20_000)]], byDisk), shipped);

  expect(violation).toBeUndefined();
  expect(transcript.lines(0, 13_000).join('\n')).not.toMatch(/power off/);
});
