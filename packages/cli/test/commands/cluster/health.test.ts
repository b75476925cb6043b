import type { Resilience } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { expect, test, vi } from 'vitest';
import { addressProbes } from '../../../src/commands/cluster/address-probes.ts';
import { healthReport, setupChecks } from '../../../src/commands/cluster/health.ts';
import { Context } from '../../../src/shell/context.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { configured, quietTerminal } from '../../support.ts';

const configuration = configured('primitive power stonith:fence_ipmilan params ip=192.0.2.1 pcmk_host_list=n1');
const resilient: Resilience = { format: 'systole-resilience/1', state: 'resilient', summary: 'Survives', losses: [] };

function cluster({ resilience = resilient, isDeviceOk = true, versionOfN2 = '1' } = {}) {
  const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
  const client = {
    getResilience: () => Promise.resolve(resilience),
    queryDevice: vi.fn(() => Promise.resolve({ device: 'power', isOk: isDeviceOk, reason: 'wrong password' })),
    gather: () =>
      Promise.resolve({
        parts: [
          { node: 'n1', likeness: { version: '1' } },
          { node: 'n2', likeness: { version: versionOfN2 } },
        ],
        missing: [],
      }),
  };
  Object.defineProperty(context, 'client', { value: client });
  const check = async (): Promise<readonly string[]> =>
    Object.values(await setupChecks(context, configuration))
      .flat()
      .map(({ level, text }) => `${level}: ${text}`);
  return { check, client, remarks: context.remarks };
}

test('a sound set-up has no findings, and its fence devices are only monitored', async () => {
  const { check, client, remarks } = cluster();
  expect([await check(), remarks]).toEqual([[], []]);
  expect(client.queryDevice.mock.calls).toEqual([[{ device: 'power', action: 'monitor' }]]);
});

test('a loss that is not survived is an error; other weak points, a failing fence device and differing nodes are warnings', async () => {
  const resilience: Resilience = {
    ...resilient,
    state: 'degraded',
    summary: 'Would not survive the loss of n2: n2 cannot be fenced',
    fix: 'add a device',
    otherWeakPoints: [{ text: 'link 1 is down', fix: 'repair it' }],
  };
  expect(await cluster({ resilience, isDeviceOk: false, versionOfN2: '2' }).check()).toEqual([
    'error: would not survive the loss of n2: n2 cannot be fenced',
    'warning: link 1 is down',
    'warning: fence device power does not work from this node: wrong password',
    'warning: the nodes differ in version',
  ]);
});

test('ARP probes that get no answer are warnings', async () => {
  const probes = (['probes', 'requests', 'nothing'] as const).map((answered, index) => ({
    resource: 'ip',
    address: `10.${index}.0.9`,
    interface: `eth${index}`,
    answered,
  }));
  const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
  const client = {
    gather: () => Promise.resolve({ parts: [{ node: 'n2', probes }], missing: [] }),
  };
  Object.defineProperty(context, 'client', { value: client });
  expect((await addressProbes(context)).map(({ text }) => text)).toEqual([
    'the ARP probes of n2 for 10.1.0.9 on eth1 get no answer, although ordinary ARP requests do, so a duplicate IP address would not be reported',
    'the ARP probes of n2 for 10.2.0.9 on eth2 get no answer, so several nodes would keep the address in a split brain',
  ]);
});

test('a check that cannot run is named, and the others still run', async () => {
  const resilience: Resilience = { ...resilient, state: 'unknown', summary: 'Resilience is unknown: no quorum' };
  const { check, client, remarks } = cluster({ resilience, versionOfN2: '2' });
  client.queryDevice.mockRejectedValue(new SystoleError('refused', 'write permission is required'));
  expect(await check()).toEqual(['warning: the nodes differ in version']);
  expect(remarks).toEqual([
    'note: resilience is unknown: no quorum',
    'note: could not check the fence device power: write permission is required',
  ]);
});

test('the report has a verdict if only this machine has problems', () => {
  expect(healthReport([], [])).toBe('Cluster is healthy');
  expect(healthReport([], ['no ip'])).toBe('this machine: no ip\nNo other problems were found');
  expect(healthReport(['warning: n2 is offline'], ['no ip'])).toBe('warning: n2 is offline\nthis machine: no ip');
});
