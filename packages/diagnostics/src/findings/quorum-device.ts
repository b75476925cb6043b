/** Findings about an arbiter or witness that does not vote, or could not if its vote were needed. */
import type { QuorumReport, StatusFinding } from '@systole/api';
import { printable } from '@systole/kernel';

const devices = {
  arbiter: {
    code: 'quorum.arbiter',
    name: 'the arbiter',
    advice: 'check that systole-arbiter is running, that its disk is writable, and that the nodes can reach it',
  },
  disk: { code: 'quorum.witness', name: 'the witness disk', advice: 'check the disk and its path on each node' },
  http: {
    code: 'quorum.witness',
    name: 'the HTTP witness',
    advice: "check the server, the nodes' route to it, and their credentials",
  },
} as const;

/** One sentence for each distinct problem with the device. */
export function describeDeviceProblems({
  kind,
  problems = [],
}: NonNullable<QuorumReport['device']>): readonly string[] {
  return [...Map.groupBy(problems, ({ problem }) => problem)].map(
    ([problem, found]) =>
      `${found.map(({ node }) => node).join(', ')} cannot use ${devices[kind].name} (${printable(problem)})`,
  );
}

export function quorumDeviceFindings({ device }: QuorumReport, isQuorate: boolean): readonly StatusFinding[] {
  if (device === undefined) return [];
  const isArbiter = device.kind === 'arbiter';
  const problems = isArbiter && !device.hasVoted ? ['the arbiter is not voting'] : describeDeviceProblems(device);
  const effect = isQuorate ? ': if a node fails now, the others may lose quorum and stop all resources' : '';
  return problems.map((problem) => ({
    code: devices[device.kind].code,
    level: 'warning',
    text: `${problem}${effect}`,
    advice: devices[device.kind].advice,
    about: {},
    cures: [],
  }));
}
