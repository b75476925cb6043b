import { allPrimitives, type Configuration, recoveryOf, servicesOfConfiguration } from '@systole/cib';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { describe, expect, test } from 'vitest';
import { fastWiki } from '../../../../test/support/fast-failover.ts';
import { commandLine } from '../../../cli/src/commands/service/command.ts';
import { configured } from '../../../cli/test/support.ts';
import { describeEffects, stagesOf, startupOf } from '../../src/definition/change-plan.ts';
import { describeDifference, differences, shownWords } from '../../src/definition/differences.ts';
import { parameterOf } from '../../src/definition/layout.ts';
import { flagOf, optionKeys } from '../../src/definition/options.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { outsideCopies } from '../../src/definition/unit-installation.ts';
import { routeMeta, routeParameter } from '../../src/definition/value-routes.ts';
import { fitted } from '../../src/recipes/fitted.ts';
import { endpointsOf } from '../../src/steps/reachability.ts';
import { added, change, node, service, surveyed } from './support.ts';

const create = (line: string, before?: Configuration): Configuration => added(service(line), before).configuration;
const printed = (configuration: Configuration): string =>
  printItems(fromConfiguration(configuration)).replaceAll(/ *\\\n\s*/g, ' ');
const shown = (configuration: Configuration, name = 'web'): string =>
  optionKeys
    .flatMap((key) => shownWords(definitionOf(configuration, name), key).map((word) => `${flagOf(key)}=${word}`))
    .join(' ');

function stages(before: Configuration, line: string, ...more: readonly string[]) {
  const request = change(before, line, ...more);
  return stagesOf(before, request, surveyed(request));
}
const set = (before: Configuration, line: string, ...more: readonly string[]): Configuration =>
  stages(before, line, ...more).final;

const web = create('web --unit shop --ip 10.0.0.100 --check http://localhost/ --stateless');
const single = create('web --command a --command b --user u --env A=1 --env PASSWORD=hunter2 --ip 10.0.0.100/24');

describe('the settings of a service', () => {
  test('are read back in order, without secrets', () => {
    expect(shown(single)).toBe('command=a command=b ip=10.0.0.100/24 user=u env=A=****** env=PASSWORD=******');
    expect(commandLine('set', ['web', '--env', 'KEY=x', '--unset', 'ip=10.0.0.1'])).toBe(
      "service set web --env 'KEY=******' --unset ip=10.0.0.1",
    );
  });

  test.each(['', ' --command b'])('are announced without secrets, and a replaced one is marked:%s', (more) => {
    const { text, configuration } = added(
      service(`web --command a --env A=Zebra --env B=Zebra --ip 10.0.0.100${more}`),
    );
    expect(text).toContain('environment="A=****** B=******"');
    const changed = differences(
      definitionOf(configuration, 'web'),
      definitionOf(set(configuration, 'web --env B=2'), 'web'),
    );
    expect(changed.map(describeDifference)).toEqual(['--env: A=******, B=****** → A=******, B=******NEW']);
  });

  test('belong to its program if it has other parts', () => {
    const db = configured(`primitive fs ocf:heartbeat:Filesystem meta health-check=check-disk-space
      primitive pg systemd:postgresql
      primitive ip ocf:heartbeat:IPaddr2 params ip=10.0.0.9
      group db fs pg ip`);
    const after = printed(set(db, 'db --check true --ip 10.0.0.8'));
    expect(after).toMatch(
      /fs .*health-check=check-disk-space\n.*pg .*health-check=true\n.*IPaddr2 params ip=10.0.0.8\n/,
    );
    expect(after).toContain('group db fs pg ip');
  });
});

describe('service set', () => {
  test.each([
    [web, 'web --unit shop --ip 10.0.0.100 --check http://localhost/ --stateless'],
    [create('web --unit shop --start-timeout 100s'), 'web --start-timeout 100s'],
    [web, 'web --unset needs=db --unset nic'],
    [single, 'web --env PASSWORD=hunter2 --env A=1 --ip 10.0.0.100 --user u'],
  ])('changes nothing if the settings are the same: %#', (before, line) => expect(set(before, line)).toEqual(before));

  test('keeps the timeout of the health check with the check', () => {
    const slow = create('web --unit shop --check http://localhost/ --check-timeout 15');
    expect(shown(slow)).toContain('check-timeout=15s');
    const changed = set(set(slow, 'web --unit shop --unit proxy'), 'web --check-timeout 1min');
    expect(printed(changed).match(/^.*health-check.*$/gm)).toEqual([
      expect.stringMatching(/proxy.*health-check="http.*health-check-timeout=1min/),
    ]);
    expect(printed(set(changed, 'web --unset check-timeout'))).not.toContain('health-check-timeout');
  });

  test("stops comparing a replaced unit's file, and keeps the others", () => {
    const before = set(web, 'web --standby-files', '/etc/systemd/system/shop.service /srv/site.crt');
    expect(definitionOf(set(before, 'web --unit other'), 'web')['standby-files']).toEqual(['/srv/site.crt']);
  });

  test('announces that it disables the new unit, and whether it stops it', () => {
    const nodes = [node('n1', { isSetUp: true }), node('n2', { isSetUp: true, isRunning: true })];
    const plan = { name: 'web', outside: outsideCopies({ name: 'web', unit: 'other.service' }, nodes) };
    const startup = { ...startupOf(web, 'web'), endpoints: endpointsOf(web, 'web') };
    expect(describeEffects({ ...plan, running: { before: startup, after: startup } })).toMatch(
      /disable other.service on n1, n2,.*\n.*stop other.service on n2,/,
    );
    expect(describeEffects(plan)).toMatch(/disable other.service on n1, n2,.*\nweb is not running/);
  });

  test('keeps manual edits, also those of a replaced address', () => {
    const edited = fitted(
      web,
      'test',
      'set web-server.monitor.interval 7s\nset web-ip.resource-stickiness 5\nlocation home web-ip 50: n1',
    );
    const after = printed(set(edited, 'web --unit other --ip 10.0.0.101'));
    expect(after).toMatch(/web-server systemd:other .*interval=7s/);
    expect(after).toMatch(/web-ip2 .*ip=10.0.0.101 .*resource-stickiness=5/);
    expect(after).toContain('location home web-ip2 50: n1');
    expect(after).toContain('1000: web-ip2 web');
  });

  test('gives a stateless service its new address before it takes the old one', () => {
    const { interim, final } = stages(web, 'web --ip 10.0.0.101');
    expect(printed(interim)).toContain('group web-ips web-ip web-ip2');
    expect(recoveryOf(interim, 'web-ips').class).toBe('stateless');
    expect(definitionOf(final, 'web').ip).toEqual(['10.0.0.101']);
  });

  test('moves the check to the program that starts last', () => {
    const after = printed(set(web, 'web --unit shop --unit nginx'));
    expect(after).toContain('group web-servers web-server web-server2');
    expect(after.match(/^primitive (\S+) .*health-check=/gm)).toEqual([expect.stringContaining('web-server2')]);
  });

  test('stops a program with its own timeout before it deletes it', () => {
    const { interim, final } = stages(single, 'web --unset command=a');
    expect(printed(interim)).toMatch(/command=a .*target-role=Stopped/);
    expect(shown(final)).toMatch(/^command=b ip=/);
  });

  test('changes single variables, and replaces only the named kind of program', () => {
    expect(shown(set(single, 'web --env B=2 --unset env=A --unset user'))).toMatch(/24 env=PASSWORD=\S+ env=B=\S+$/);
    const mixed = create('web --command a --unit nginx');
    expect(shown(set(mixed, 'web --command b --command c'))).toBe(
      'unit=nginx.service command=b command=c start-order=command command unit',
    );
  });

  test('orders a start after another service, without making the address wait for fencing', () => {
    const both = set(create('db --unit db', web), 'web --needs db');
    expect(printed(both)).toContain('order web-after-db Mandatory: db web symmetrical=false');
    expect(['web', 'web-ip'].map((id) => recoveryOf(both, id).class)).toEqual(['stateless', 'stateless']);
    expect(() => set(both, 'db --needs web')).toThrow('which needs db');
    expect(printed(set(both, 'web --unset needs=db'))).not.toContain('order');
    const manual = fitted(create('fs --unit fs', both), 'test', 'order fs-first Mandatory: fs web');
    expect(printed(set(manual, 'web --needs db'))).toContain('order fs-first');
  });

  test.each([
    [single, 'web --stateless', 'and add it again'],
    [web, 'web --unset unit', 'needs a unit'],
    [web, 'web --user u', '--user requires --command'],
    [web, 'web --unset chek', 'there is no option "chek"'],
    [web, 'web --check true --unset check', 'contradicts'],
    [web, 'web --needs nothing', 'nothing'],
    [create('web --unit a --ip 10.0.0.9 --check http://10.0.0.9/'), 'web --ip 10.0.0.8', 'also specify --check'],
  ])('refuses %#', (before, line, message) => expect(() => set(before, line)).toThrow(message));
});

describe('a service with a volume', () => {
  const volume = `primitive db-volume ocf:systole:volume params name=db
clone db-data db-volume meta promotable=true
colocation db-with-data inf: db db-data:Promoted`;
  const both = fitted(create('db --unit db', web), 'test', volume);

  test('is awaited itself by a service that needs it', () => {
    const expected = 'order web-after-db Mandatory: db web symmetrical=false';
    expect(printed(set(both, 'web --needs db'))).toContain(expected);
    const released = fitted(both, 'test', 'order web-after-db Mandatory: db-data web symmetrical=false');
    expect(printed(set(released, 'web --needs db'))).toContain(expected);
  });

  test('keeps it if an older service is colocated with it too', () => {
    const shared = fitted(both, 'test', 'colocation backup inf: web db-data:Promoted');
    const owners = servicesOfConfiguration(shared).filter((one) => one.volume !== undefined);
    expect(owners.map(({ name }) => name)).toEqual(['db']);
  });
});

describe("a value under a service's name", () => {
  const value = (name: string) => ({ subject: 'web', name, isSet: true });
  const noMetadata = () => ({ type: 'failed', reason: '' }) as const;

  test('goes to the part that has it', () => {
    expect(routeMeta(web, value('health-check')).ids).toEqual(['web-server']);
    expect(routeParameter(web, value('ip'), noMetadata).ids).toEqual(['web-ip']);
    expect(routeMeta(web, value('clone-max'))).toEqual({ ids: ['web'] });
  });

  test('is reported if a part overrides it, and refused if no part would use it', () => {
    const own = fitted(web, 'test', 'primitive p systemd:p meta priority=1\ngroup g p');
    expect(routeMeta(own, { ...value('priority'), subject: 'g' }).remark).toContain('does not affect p');
    expect(() => routeParameter(own, { ...value('port'), subject: 'g' }, noMetadata)).toThrow('no part of g');
  });

  test('is stored with a warning if several parts have their own', () => {
    const route = routeParameter(
      create('web --command a --ip 10.0.0.8 --ip 10.0.0.9 --stateless'),
      value('ip'),
      () => ({ type: 'described', description: { parameters: [] } }) as never,
    );
    expect(route).toEqual({ ids: ['web'], remark: expect.stringContaining('does not affect web-ip') as string });
  });
});

describe('the timeouts', () => {
  const timeouts = (configuration: Configuration): string =>
    allPrimitives(configuration.resources)
      .flatMap((one) => [
        parameterOf(one, 'kill_after') ?? [],
        one.operations.list.flatMap(({ name, timeout = '' }) => (name === 'monitor' ? [] : timeout)),
      ])
      .flat()
      .join(' ');
  const slow = [node('n1', { startTimeoutMs: 200_000, stopTimeoutMs: 300_000 })];
  function replaced(line: string, options: string, nodes = [node('n1')]): string {
    const before = create(line);
    const request = change(before, `web ${options}`);
    return timeouts(stagesOf(before, request, surveyed(request, nodes)).final);
  }

  test.for([
    ['--unit a --stop-timeout 30s', '100s 40s'],
    ['--unit a --start-timeout 100s --stop-timeout 90s', '101s 101s'],
    ['--unit a --start-timeout 20s --stop-timeout 10s', '21s 21s'],
    ['--command a --stop-timeout 3min', '180 100s 270s'],
    ['--compose /srv/a --stop-timeout 40s', '100s 60s'],
    ['--compose /srv/a --stop-timeout 5s', '100s 45s'],
  ])('of %s are never taken for defaults', ([options, expected]) => {
    expect(timeouts(create(`web ${options}`))).toBe(expected);
  });

  test('of a new unit are those that "service add" would give it', () => {
    expect(replaced('web --unit a', '--unit b', slow)).toBe(
      timeouts(added(service('web --unit b'), undefined, slow).configuration),
    );
    expect(replaced('web --unit a', '--unit b', slow)).toBe('210s 310s');
    expect(replaced('web --command a', '--unit b', slow)).toBe('210s 310s');
  });

  test('that the operator has chosen apply to the new program', () => {
    expect(replaced('web --unit a --stop-timeout 10min', '--unit b', slow)).toBe('210s 610s');
    expect(replaced('web --unit a --stop-timeout 2min', '--unit b', slow)).toBe('210s 130s');
    expect(replaced('web --unit a --stop-timeout 30s', '--unit b')).toBe('100s 40s');
    expect(replaced('web --unit a --stop-timeout 2min', '--command b')).toBe('120 100s 180s');
    expect(replaced('web --command a --stop-timeout 2min', '--unit b')).toBe('100s 130s');
    expect(replaced('web --unit a --stop-timeout 2min', '--compose /srv/b')).toBe('100s 180s');
  });
});

test.for([
  ['primitive web systemd:web', '--check-timeout 10s', '--check-timeout requires --check'],
  ['primitive web ocf:systole:vip params ip=10.0.0.9', '--stop-timeout 1min', '--stop-timeout does not apply to web'],
  [
    'primitive a ocf:test:db\nclone web a meta promotable=true',
    '--local-data',
    'each instance of web has its own data',
  ],
  [fastWiki.replaceAll('wiki', 'web'), '--local-data', 'web has a replicated volume'],
  [fastWiki.replaceAll('wiki', 'web'), '--shared-data', 'web has a replicated volume'],
] as const)('an option without an effect is refused: %#', ([text, options, message]) => {
  expect(() => set(configured(text), `web ${options}`)).toThrow(message);
});
