import { type Cib, emptyCib, hasEnded, type Procedure, proceduresIn, withProcedure } from '@systole/cib';
import { newProcedure } from '@systole/procedures/driven-record';
import type { Step } from '@systole/procedures/driven-steps';
import { Driver } from '@systole/procedures/driven/driver';
import { expect, test } from 'vitest';
import { fitted } from '../../src/recipes/fitted.ts';
import { kinds } from '../../src/steps/kinds.ts';
import { restrictedClaim } from '../../src/definition/permissions.ts';
import { beginProcedure } from '../../src/steps/turn.ts';

const carol = { user: 'carol', groups: ['staff'] };
const author = { runId: 'run', user: 'carol', holder: 'n1', restrictedTo: carol };
const circumstances = { now: 1e12 };

const adding = (cib: Cib, script: string): Cib => ({
  ...cib,
  configuration: fitted(cib.configuration, 'test', script),
});

const cluster = adding(
  emptyCib,
  `property enable-acl=true
primitive web systemd:web
primitive db systemd:db
role owner read cib write xpath:"//primitive[@id='web']"
acl_group staff owner`,
);

const asked = (name: string, kind = 'service-remove') => ({
  kind,
  node: 'n9',
  command: 'x',
  input: { name, ids: ['db'] },
});

const removing = (cib: Cib): Cib =>
  beginProcedure(cib, restrictedClaim(cib, carol, asked('web'), 'n1'), author, circumstances);

/** Fails if the driver would run a task or make a request. */
function finished(start: Cib, driver = new Driver('n1', kinds)): Cib {
  let cib = start;
  const isRunning = (one: Procedure): boolean => one.runId === 'run' && !hasEnded(one);
  while (proceduresIn(cib.status).some(isRunning)) {
    const present = { now: circumstances.now, timeZone: 'UTC' };
    const next = driver.next({ cib, present, remaining: [], addressOf: (node) => node }, 'run');
    cib = next !== undefined && 'cib' in next ? next.cib : expect.unreachable();
  }
  return cib;
}

test('a restricted user removes the service that the ACLs allow, whatever else the request names', () => {
  const { configuration, status } = finished(removing(cluster));
  expect(configuration.resources.map(({ id }) => id)).toEqual(['db']);
  expect(status.outcomes).toMatchObject([
    { service: 'web', user: 'carol', command: 'service remove web', result: 'succeeded' },
  ]);
});

test('anything else is refused before a service is stopped', () => {
  expect(() => restrictedClaim(cluster, carol, asked('db'), 'n1')).toThrow('carol may not add target-role');
  expect(() => restrictedClaim(cluster, carol, asked('web', 'deploy'), 'n1')).toThrow('requires "write cib"');
  expect(() => removing(adding(cluster, 'location home web 10: n1'))).toThrow('carol may not remove rsc_location home');
});

test('an edit that the ACLs no longer allow is not made, and the procedure is rolled back', () => {
  const later = adding(removing(cluster), 'location home web 10: n1');
  const { configuration, status } = finished(later);
  expect(configuration).toEqual(later.configuration);
  expect(status.outcomes).toMatchObject([{ result: 'rolledBack', cause: expect.stringContaining('may not remove') }]);
});

test.for<Step>([
  { text: 'running a task', node: 'n1', task: {} as never },
  { text: 'reading a log', decide: () => ({ request: { type: 'logs', resource: 'db', lines: 1 } }) },
])('the daemon refuses $text for a restricted user', (step) => {
  const { status } = finished(removing(cluster), new Driver('n1', { ...kinds, stepsOf: () => [step] }));
  expect(status.outcomes).toMatchObject([{ result: 'failed', cause: expect.stringContaining('"write cib"') }]);
});

test('during the procedure of a node, a service can be removed once all members are upgraded, unless it has a volume', () => {
  const { data: _data, ...reboot } = newProcedure(
    { kind: 'reboot', node: 'n2', command: 'node reboot', input: {} },
    { runId: 'reboot', user: 'root', holder: 'n2' },
    0,
  );
  const busy = withProcedure(cluster, reboot);
  expect(finished(removing(busy)).status).toMatchObject({ procedure: reboot, outcomes: [{ result: 'succeeded' }] });
  const claim = restrictedClaim(busy, carol, asked('web'), 'n1');
  const change = { ...claim, kind: 'service-remove-volume' };
  expect(() => beginProcedure(busy, change, author, circumstances)).toThrow('only one procedure can run at a time');
});
