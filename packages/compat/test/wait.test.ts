/** `crm_resource --wait`, whose exit status `pcs --wait` reports. */
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { running } from '../../pe/test/support/running.ts';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

const script = `
primitive app ocf:heartbeat:Dummy params v=1 op monitor interval=2s
clone web app meta hot-standby=true allow-duplicates=true
primitive other ocf:heartbeat:Dummy params v=1`;
const before = configured(script);

function stalledState() {
  const cluster = running(script);
  cluster.now += 600_000;
  cluster.configure('set app.v typo');
  for (let actions = cluster.nextActions(); actions.length > 0; actions = cluster.nextActions())
    for (const action of actions) cluster.complete(action, action.operation === 'start' ? 6 : undefined);
  return cluster.decide().clusterState;
}

test.for([
  ['set app.v typo', 1, /not applied everywhere: web failed on n\d, and still has the old definition/],
  ['set other.v 2', 0, /^warning: the rolling restart of web/],
  [undefined, 0, /^warning: the rolling restart of web/],
] as const)(
  'a stalled roll fails the wait only after a recent change that affects it: %s',
  async ([line, code, text]) => {
    const state = stalledState();
    const context = Object.assign(new VirtualContext(), {
      clusterState: () => state,
      changesSince: () => line && { before, after: configured(line, before) },
    });
    const output = await runAgentCommand({ program: 'crm_resource', instance: '', argv: ['--wait'] }, context);
    expect(output.code).toBe(code);
    expect(output.errors.join('\n')).toMatch(text);
  },
);
