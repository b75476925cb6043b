import { describe, expect, test } from 'vitest';
import { disagreements } from '../../../src/host/corosync/disagreements.ts';
import { type FromCorosync, FrameReader, eventFrame, parseEventFrame } from '../../../src/host/corosync/pipe-frames.ts';

const machines = [
  { machine: 1, name: 'n1' },
  { machine: 2, name: 'n2' },
];
const file = { node: 'n1', nodes: ['n1', 'n2'], suspectMs: 15_000 };

describe('a node that uses Corosync', () => {
  test('joins if both configuration files agree', () => {
    expect(disagreements({ machines, ringStallMs: 8030 }, 1, file)).toEqual({ warnings: [] });
  });

  test('does not join if Corosync has a different name for it, and prints both node lists', () => {
    const { refusal } = disagreements({ machines, ringStallMs: 8030 }, 2, file);

    expect(refusal).toMatch(
      /this machine is n2 in corosync.conf, but n1 in its configuration file.*has n1, n2; .*has n1, n2/,
    );
  });

  test('reports nodes that Corosync does not know', () => {
    const { refusal, warnings } = disagreements({ machines, ringStallMs: 8030 }, 1, { ...file, nodes: ['n1', 'n3'] });

    expect(refusal).toBeUndefined();
    expect(warnings).toEqual([expect.stringMatching(/does not know n3.*corosync.conf has n1, n2/)]);
  });

  test('recommends a timeout if a ring can stall for longer than the heartbeat timeout', () => {
    const { warnings } = disagreements({ machines, ringStallMs: 20_000 }, 1, file);

    expect(warnings).toEqual([expect.stringMatching(/set it to 25s in every node's configuration file/)]);
  });

  test('reassembles frames from the relay process however the pipe splits them', () => {
    const events: readonly FromCorosync[] = [
      { type: 'members', members: [{ machine: 1, process: 10 }], left: [] },
      { type: 'message', from: { machine: 2, process: 20 }, bytes: new Uint8Array([1, 2, 3]) },
      { type: 'message', from: { machine: 2, process: 20 }, bytes: new Uint8Array() },
      { type: 'ended' },
    ];
    const bytes = Buffer.concat(events.map(eventFrame));
    for (const size of [1, 3, 7, bytes.length]) {
      const heard: FromCorosync[] = [];
      const frames = new FrameReader((kind, body) => heard.push(parseEventFrame(kind, body)));
      for (let at = 0; at < bytes.length; at += size) frames.read(bytes.subarray(at, at + size));
      expect(heard).toEqual(events);
    }
  });
});
