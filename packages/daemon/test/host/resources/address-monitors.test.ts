/** Tests when the result of the vip agent's monitor is reused. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Epoch, StartProcess } from '@systole/kernel';
import { expect, onTestFinished, test } from 'vitest';
import { AddressMonitors } from '../../../src/host/resources/address-monitors.ts';

const agent = '/usr/lib/systole/packages/ra/agents/vip/vip';

interface Run {
  readonly argv?: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
  readonly code?: number;
  readonly stderr?: string;
  readonly meanwhile?: () => void;
}

function newNode() {
  const state = mkdtempSync(join(tmpdir(), 'systole-monitors-'));
  onTestFinished(() => rmSync(state, { recursive: true }));
  mkdirSync(join(state, 'announcements'));
  const events: string[] = [];
  const monitors = new AddressMonitors({
    hasNetworkChanged: () => events.splice(0).length > 0,
    wall: () => 0 as Epoch,
  });
  /** Returns whether a process was started. */
  function run({ argv = [agent, 'monitor'], variables, code = 0, stderr = '', meanwhile }: Run = {}): boolean {
    const environment = {
      HA_RSCTMP: state,
      OCF_RESOURCE_INSTANCE: 'web',
      OCF_RESKEY_ip: '192.0.2.1',
      OCF_RESKEY_CRM_meta_interval: '10000',
      ...variables,
    };
    const limits = { timeoutMs: 1, killAfterMs: 1, outputLimitBytes: 1 };
    const effect: StartProcess = { type: 'startProcess', id: 'run', argv, environment, stdin: '', ...limits };
    const known = monitors.knownResult(effect);
    if (known !== undefined) {
      expect(known).toMatchObject({ id: 'run', outcome: { type: 'exited', code: 0 }, stderr: '' });
      return false;
    }
    meanwhile?.();
    const times = { startedAt: 0 as Epoch, durationMs: 1 };
    monitors.ended({
      type: 'processEnded',
      id: 'run',
      outcome: { type: 'exited', code },
      stdout: '',
      stderr,
      ...times,
    });
    return true;
  }
  return {
    run,
    changeNetwork: (): void => void events.push('changed'),
    write: (file: string): void => writeFileSync(join(state, file), 'changed\n'),
  };
}

test('a change of the network runs every monitor once more, even if it comes during a run', () => {
  const { run, changeNetwork } = newNode();
  const other = { variables: { OCF_RESOURCE_INSTANCE: 'other' } };
  expect([run(), run(other), run(), run(other)]).toEqual([true, true, false, false]);
  changeNetwork();
  expect([run(), run({ ...other, meanwhile: changeNetwork }), run(other), run(other)]).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test.for(['vip.tracked', 'announcements/web', 'announcements/web.finding'])('so does a change of %s', (file) => {
  const { run, write } = newNode();
  run();
  write(file);
  expect([run(), run()]).toEqual([true, false]);
});

test.for<Run>([
  { argv: [agent, 'stop'] },
  { argv: ['/drivers/trace', agent, 'monitor'] },
  { variables: { OCF_RESKEY_CRM_meta_interval: '0' } },
  { variables: { OCF_RESKEY_routes: 'default via 192.0.2.254' } },
  { variables: { OCF_RESKEY_rules: 'from 192.0.2.1 table 7' } },
  { variables: { OCF_RESKEY_ip: '192.0.2.2' }, code: 7 },
  { variables: { OCF_RESKEY_nic: 'eth1' }, stderr: 'interface eth1 has no link' },
])('%j always runs, and so does the next monitor', (other) => {
  const { run } = newNode();
  expect([run(), run(other), run(other), run()]).toEqual([true, true, true, true]);
});

test('other agents always run', () => {
  const { run } = newNode();
  const other = { argv: ['/usr/lib/ocf/resource.d/mine/vip', 'monitor'] };
  expect([run(other), run(other)]).toEqual([true, true]);
});
