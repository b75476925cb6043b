/** A machine takes a name only if the fence devices that are configured for that name are known to control it. */
import { emptyCib, type ProcedureOutcome } from '@systole/cib';
import { expect, test } from 'vitest';
import { confirmFenceDevices, unconfirmedDevices } from '../../../src/commands/cluster/fence-confirmation.ts';
import type { Context } from '../../../src/shell/context.ts';
import { configured, quietTerminal } from '../../support.ts';

const power3 = 'primitive power3 stonith:fence_ipmilan params ip=10.0.1.3 pcmk_host_list=n3';

interface Caller {
  /** The answer on a terminal. A script has none. */
  readonly answer?: string;
  readonly isForced?: boolean;
  readonly isDryRun?: boolean;
}

/** Returns the questions and remarks. The cluster has no n3, as after `cluster remove`. */
async function confirm(devices: string, { answer, ...options }: Caller = {}): Promise<readonly string[]> {
  const shown: string[] = [];
  const ask = (question: string): Promise<string> => {
    shown.push(question);
    return Promise.resolve(answer ?? '');
  };
  const context = {
    options,
    terminal: { ...quietTerminal, isInteractive: answer !== undefined, ask },
    remark: (text: string) => shown.push(text),
    client: { cib: () => Promise.resolve({ configuration: configured(`node n1\nnode n2\n${devices}`) }) },
  };
  await confirmFenceDevices(context as unknown as Context, 'n3', 'cluster add n3');
  return shown;
}

test.for([
  power3,
  'primitive power3 stonith:fence_apc params pcmk_host_map="n1:1;n3:3"',
  'primitive power3 stonith:fence_virsh params ip=10.0.1.9',
  'primitive power3 stonith:fence_brocade params pcmk_host_map="n3:3"',
  'primitive power3 stonith:fence_custom params pcmk_host_list=n3',
])('a script is refused, and is shown the option, with: %s', async (device) => {
  await expect(confirm(device)).rejects.toThrow(/power3 .*systole cluster add n3 --trust-fence-devices/su);
});

test.for([
  '',
  'primitive power1 stonith:fence_ipmilan params ip=10.0.1.1 pcmk_host_list=n1',
  'primitive keys stonith:fence_scsi params pcmk_host_list=n3',
  'primitive dump stonith:fence_kdump',
])('no confirmation is needed with: %s', async (device) => {
  expect(await confirm(device)).toEqual([]);
});

test('an operator on a terminal is asked', async () => {
  expect(await confirm(power3, { answer: 'yes' })).toEqual([expect.stringContaining('Does power3 control')]);
  await expect(confirm(power3, { answer: 'no' })).rejects.toThrow('nothing was changed');
});

test('--force is no confirmation', async () => {
  await expect(confirm(power3, { answer: 'yes', isForced: true })).rejects.toThrow('--trust-fence-devices');
});

test('a dry run mentions the confirmation', async () => {
  expect(await confirm(power3, { isDryRun: true })).toEqual([expect.stringContaining('--trust-fence-devices')]);
});

test.for([
  ['replace', 'succeeded', 1, []],
  ['add', 'succeeded', 23, []],
  ['add', 'succeeded', 25, ['power3']],
  ['replace', 'cancelled', 1, ['power3']],
  ['reboot', 'succeeded', 1, ['power3']],
] as const)(
  'after a procedure %s that has %s %i hours ago, a join must confirm %j',
  ([kind, result, hours, devices]) => {
    const author = { runId: 'run', holder: 'n1', user: 'root', command: kind, startedAt: 0 };
    const outcome: ProcedureOutcome = { ...author, id: 'node:n3', node: 'n3', kind, result, endedAt: 0 };
    const configuration = configured(`node n1\nnode n3 attributes standby=on\n${power3}`);
    const cib = { ...emptyCib, configuration, status: { ...emptyCib.status, outcomes: [outcome] } };
    expect(unconfirmedDevices(cib, 'n3', hours * 3_600_000)).toEqual(devices);
  },
);
