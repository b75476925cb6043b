/** Services without a stored definition. `released-services.json` has what the commands of release 0.8.0 have written. */
import { type Configuration, emptyConfiguration } from '@systole/cib';
import { printConfiguration } from '@systole/language/session';
import { reportRolls } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { running } from '../../../pe/test/support/running.ts';
import { isDefinedAs } from '../../src/definition/addition.ts';
import { withChangedService } from '../../src/definition/apply.ts';
import { manualEdits } from '../../src/definition/manual-edits.ts';
import { withMarks } from '../../src/definition/marks.ts';
import { programsOf } from '../../src/definition/programs.ts';
import { type ServiceRequest, wholeRequest } from '../../src/definition/request.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { serviceNamed } from '../../src/parts.ts';
import released from './released-services.json' with { type: 'json' };
import { change, loaded, node, service } from './support.ts';

const found = new Map([
  ['php.service', { configuration: { '/etc/php': 'x' } }],
  [
    'slow.service',
    {
      startTimeoutMs: 200_000,
      stopTimeoutMs: 300_000,
      configuration: { '/etc/slow': 'x', '/etc/systemd/system/slow.service': 'x' },
    },
  ],
  ['slower.service', { stopTimeoutMs: 600_000 }],
]);

const surveysOf = ({ definition }: ServiceRequest) =>
  programsOf(definition).map((program) => ({ program, nodes: [node('n1', found.get(program.value))] }));

const run = (before: Configuration, request: ServiceRequest): Configuration =>
  withChangedService(before, request, surveysOf(request));

const set = (before: Configuration, options: string): Configuration => run(before, change(before, `web ${options}`));

const load = (lines: readonly string[]): Configuration =>
  configured('load update file', emptyConfiguration, { readFile: () => lines.join('\n') });

const statements = (configuration: Configuration): string =>
  printConfiguration(configuration)
    .replaceAll(/ *\\\n\s*/g, ' ')
    .replaceAll(/ systole-def\w+=(?:"[^"]*"|\S+)/g, '')
    .replaceAll(/ meta(?= op )/g, '');

describe.for(released)('the released service with $add', ({ add, set: later, configuration: lines }) => {
  const before = load(lines);

  test('needs no change for its own command, or for its export', () => {
    if (later === undefined)
      expect(isDefinedAs(before, service(`web ${add}`), surveysOf(service(`web ${add}`)))).toBe(true);
    else expect(set(before, later)).toBe(before);
    expect(run(before, wholeRequest('web', loaded(before, 'web'), definitionOf(before, 'web')))).toBe(before);
  });

  test('is adopted by its first change, without any other edit or any action of the policy engine', () => {
    const cluster = running(`${printConfiguration(before)}\nproperty fencing-enabled=false`);
    for (const name of ['n1', 'n2']) cluster.setAttribute(name, 'master-web-volume', '100');
    // The scenario's script has dropped the comments.
    const configuration = withMarks(cluster.settle().cib.configuration, 'web');
    const { fastFailover = '' } = /--fast-failover (?<fastFailover>\S+)/.exec(add)?.groups ?? {};
    const after = set(
      set(configuration, '--fast-failover 7s'),
      fastFailover ? `--fast-failover ${fastFailover}` : '--unset fast-failover',
    );
    expect(loaded(after, 'web').isStored).toBe(true);
    expect(statements(after)).toBe(statements(configuration));
    expect(manualEdits(after, serviceNamed(after, 'web'), loaded(after, 'web'))).toEqual([]);
    cluster.load(after);
    const { transition, clusterState } = cluster.decide();
    expect(clusterState.instances.some(({ activeNodes }) => activeNodes.length > 0)).toBe(true);
    expect([transition.actions, reportRolls(clusterState)]).toEqual([[], []]);
  });
});

test("a timeout that was a unit's own does not limit the next unit, but a longer one stays", () => {
  const before = load(released.find(({ add }) => add.startsWith('--unit slow'))?.configuration ?? []);
  for (const one of [before, set(before, '--check true')])
    expect(statements(set(one, '--unit slower'))).toContain('op stop interval=0s timeout=610s');
  expect(statements(set(before, '--unit php'))).toContain('op stop interval=0s timeout=310s');
  expect(statements(set(before, '--unit php'))).toContain('standby-files="/etc/php"');
});

test('hand-written resources keep their shape, and get only what is asked for', () => {
  const before = configured(`primitive fs ocf:heartbeat:Filesystem
    primitive app ocf:systole:command params command=run environment="PATH=$PATH:/opt A=1" log="/var/log/app" op monitor interval=1min
    primitive ip ocf:heartbeat:IPaddr2 params ip=10.0.0.9
    group web fs app ip meta health-check=false`);
  expect(definitionOf(before, 'web')).toEqual({
    commands: ['run'],
    ip: ['10.0.0.9'],
    check: 'false',
    env: { PATH: '$PATH:/opt', A: '1' },
  });
  const after = set(before, '--check true --env A=2');
  expect(statements(after)).toBe(
    statements(before)
      .replace('A=1', 'A=2')
      .replace(' op monitor', ' meta health-check=true op monitor')
      .replace('health-check=false', 'systole-service=web systole-role=main'),
  );
  expect(manualEdits(after, serviceNamed(after, 'web'), loaded(after, 'web'))).toEqual(
    expect.arrayContaining([
      'app log: (none) → /var/log/app',
      'app op monitor interval: 5s → 1min',
      'primitive fs was added',
    ]),
  );
});
