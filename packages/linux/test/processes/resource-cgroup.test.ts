import { expect, test } from 'vitest';
import { resourceProcesses } from '../../src/processes/resource-cgroup.ts';

test("agents, their children and orphans leave the daemon's cgroup, but its helpers and monitors stay", () => {
  const [daemon, helper, helperChild, agent, agentChild, orphan, worker] = [10, 11, 12, 20, 21, 30, 31];
  const parents = new Map([
    [daemon, 1],
    [helper, daemon],
    [helperChild, helper],
    [agent, daemon],
    [agentChild, agent],
    [orphan, 1],
    [worker, orphan],
  ]);
  const moved = resourceProcesses([...parents.keys()], daemon, new Set([agent]), (pid) => parents.get(pid));
  expect(moved).toEqual([agent, agentChild, orphan, worker]);
});
