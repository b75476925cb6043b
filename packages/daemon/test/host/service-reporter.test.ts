import { setImmediate } from 'node:timers/promises';
import type { StatusReport } from '@systole/api';
import { type Cib, emptyCib, type FactRequest } from '@systole/cib';
import type { ClusterNode } from '@systole/node';
import { serviceVersions } from '@systole/status/service-versions';
import { expect, test } from 'vitest';
import { serviceReporter } from '../../src/host/service-reporter.ts';

/** What two checks publish while n1 has these attributes. */
async function published(attributes: Readonly<Record<string, string>>, more: Partial<StatusReport> = {}) {
  const pairs = Object.entries(attributes).map(([name, value]) => ({ name, value }));
  const nodes = [
    { id: '1', name: 'n1', inCluster: 'true', join: 'member', history: [], transientAttributes: [{ pairs }] },
  ];
  const cib: Cib = { ...emptyCib, status: { ...emptyCib.status, nodes } };
  const updates: FactRequest[] = [];
  const reporter = serviceReporter({
    node: { self: 'n1', cib } as ClusterNode,
    wall: () => 0,
    report: () => Promise.resolve({ quorate: true, resources: [], ...serviceVersions(cib), ...more }),
    publish: (update) => Promise.resolve(updates.push(update)),
  });
  for (let check = 0; check < 2; check++) {
    reporter.run();
    await setImmediate();
  }
  return updates;
}

const changing = {
  versions: [{ service: 'app', kind: 'release', node: 'n1', current: 'b', state: 'failed', isChanging: true }],
} as const;

test('a node whose undo has failed is reported as unfit, even if that was the first release', async () => {
  const release = { state: 'failed', problem: { version: 'a', text: '--undo failed' } };
  expect(await published({ '#versions-app': JSON.stringify({ release }) })).toMatchObject([
    { values: { '#unfit-app': expect.stringMatching(/^n1 is unfit for app, .*roll back.*--undo failed/) } },
  ]);
});

test.for(['#unfit-app', '#expiring-certificate-app'])(
  '%s ends with its cause, and not when a procedure begins',
  async (name) => {
    expect(await published({ [name]: 'a problem' }, changing)).toEqual([]);
    expect((await published({ [name]: 'a problem' })).at(-1)).toMatchObject({ values: { [name]: null } });
  },
);

const presenting = (leftDays: number) => {
  const [validFrom, validTo] = [leftDays - 90, leftDays].map((days) => days * 86_400_000);
  return {
    '#certificates-app': JSON.stringify([{ port: 443, subject: 'shop', fingerprint: 'a', validFrom, validTo }]),
  };
};

test('an expiring certificate is reported without the nodes, whose reboots would repeat the alert', async () => {
  expect(await published(presenting(30))).toEqual([]);
  expect(await published(presenting(5))).toMatchObject([
    {
      values: {
        '#expiring-certificate-app': expect.stringContaining('app presents on port 443 expires on 1970-01-06'),
      },
    },
  ]);
});
