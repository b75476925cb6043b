import { emptyCib } from '@systole/cib';
import { checkChangedCib } from '@systole/cib/schema';
import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { connections } from '../../src/lint/connections.ts';
import { lint } from '../../src/lint/lint.ts';
import { probes } from '../../src/lint/probes.ts';

test('reports remote nodes that point to the same host, a member or pacemaker-remoted, or that are disabled', () => {
  const remotes = `
    node n1
    primitive n1 ocf:pacemaker:remote params server=10.0.0.1
    primitive r1 ocf:pacemaker:remote params server=10.0.0.9
    primitive r2 ocf:pacemaker:remote params server=10.0.0.9 port=5417
    primitive r3 ocf:pacemaker:remote params server=10.0.0.3 port=3121
    primitive r4 ocf:pacemaker:remote params server=10.0.0.9 port=5418`;
  for (const option of ['', 'property systole-remote-nodes=true']) {
    const found = connections(configured(`${remotes}\n    ${option}`));
    expect(found.map(({ level, id, text }) => `${level} ${id}: ${text}`)).toEqual([
      expect.stringMatching(/^error n1: n1 is a cluster member/),
      expect.stringMatching(/^error r1: r1 and r2 have the same address/),
      expect.stringMatching(/^warning r3: .* port 3121 belongs to pacemaker-remoted/),
    ]);
  }
  const forbidden = connections(configured(`${remotes}\n    property systole-remote-nodes=false`));
  expect(forbidden.map(({ text }) => text)).toEqual(
    ['n1', 'r1', 'r2', 'r3', 'r4'].map((name) => expect.stringContaining(`will not connect to ${name},`) as string),
  );
});

const remote = (name: string, server = name): string =>
  `primitive ${name} ocf:pacemaker:remote params server=${server}\n`;
const bundle = (replicas: number): string =>
  `primitive www ocf:heartbeat:nginx\nbundle web podman image=x replicas=${replicas} primitive www\n`;

test.for([
  ['', []],
  ['primitive web-1 ocf:heartbeat:Dummy', ['needs the name web-1']],
  [`${remote('r1')}location there web 100: r1`, ['can only run on cluster members']],
  ['property systole-bundles=false', ['will not start web']],
] as const)('reports what prevents a bundle with a primitive from running: %s', ([more, told]) => {
  expect(connections(configured(bundle(2) + more)).map(({ text }) => text)).toEqual(
    told.map((text) => expect.stringContaining(text) as string),
  );
});

test('reports too many probes, unless resource discovery is restricted', () => {
  const lines = (line: (number: number) => string): string =>
    Array.from({ length: 150 }, (_, number) => line(number)).join('');
  const many = lines((number) => `${remote(`r${number}`)}primitive s${number} ocf:heartbeat:Dummy\n`);
  const places = lines((number) => `location l${number} s${number} resource-discovery=exclusive 1: r${number}\n`);
  expect(probes(configured(many))[0]?.text).toContain('22500 results');
  expect(probes(configured(many + places))).toEqual([]);
});

test('accepts ticket options as documented', () => {
  const found = lint(configured('property ticket-auto=T ticket-lease=60s ticket-acquire-after=2min'), 0);
  expect(found.filter(({ text }) => text.startsWith('property'))).toEqual([]);
});

test.for([
  [remote('r1') + remote('r2', 'r1'), 'r1 and r2 are both at r1 port 5417'],
  [`node web-1\n${bundle(2)}`, 'defines a node web-1, but a member already has that name'],
  [bundle(1000) + remote('r1'), 'at most 1000'],
])('a change is refused for new violations only: %s', ([text = '', told = '']) => {
  const cib = { ...emptyCib, configuration: configured(text) };
  expect(checkChangedCib(emptyCib, cib)).toMatchObject({
    error: [{ message: expect.stringContaining(told) as string }],
  });
  expect(checkChangedCib(cib, cib).ok).toBe(true);
});
