import { lint } from '@systole/admission/lint/lint';
import { recoveryClass } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { isDefinedAs } from '../../src/definition/addition.ts';
import { comparedFiles } from '../../src/definition/compared-files.ts';
import { comparisonWarnings } from '../../src/definition/comparison-warnings.ts';
import { preflight, type SurveyedNode } from '../../src/definition/preflight.ts';
import { ipsOf } from '../../src/definition/programs.ts';
import type { ServiceRequest } from '../../src/definition/request.ts';
import { aliasedUnit, nodesWithData } from '../../src/definition/unit-installation.ts';
import { added, node, service, surveyed } from './support.ts';

const shop = service('shop --unit shop --ip 10.0.0.100 --check http://localhost:8080/');
const textOf = (request: ServiceRequest, nodes: SurveyedNode[]): string => added(request, undefined, nodes).text;

describe('the command line of service add', () => {
  test.each([
    ['shop', 'specify --unit, --command, --compose or --database'],
    ['shop --unit a --compose /b', '--compose contradicts --unit'],
    ['shop --command sleep 5', 'put a command with arguments in quotes'],
    ['1shop --unit a', 'invalid name'],
    ['shop --unit /etc/a.service', 'is not the name of a unit'],
    ['shop --unit a --user b', '--user requires --command'],
    ['shop --unit a --check udp://localhost:53', 'or tcp://; for any other protocol, use a command'],
    ['shop --unit a --ip 10.0.0.300', 'expected an IP address'],
    ['shop --unit a --ip 10.0.0.1/33', 'expected an IP address'],
    ['shop --unit a --check localhost:80/health', 'did you mean http://localhost:80/health'],
    ['shop --unit a --ip 10.0.0.9 --stateless --check http://10.0.0.9/', 'use localhost'],
    ['shop --command a --env 1A=b', 'only letters, digits and _ in the name'],
    ['shop --command a --env Zebra', /^(?!.*Zebra).*expected NAME=VALUE/],
    ['shop --command a --env KEY=a\rb', /value of KEY has more than one line.*--env-file/],
    ['shop --unit a --start-timeout 0', 'at least 1s'],
  ])('refuses %s', (line, message) => expect(() => service(line)).toThrow(message));

  test('accepts the Compose file in place of its directory', () => {
    expect(service('a --compose /srv/a/docker-compose.yml').definition).toEqual({ compose: '/srv/a' });
  });
});

describe('the checks of the nodes', () => {
  const problems = (nodes: SurveyedNode[], wanted = shop) => {
    const addresses = ipsOf(wanted.definition).map((ip) => ({ ip, isNew: true, nodes }));
    return preflight(wanted.definition, { programs: surveyed(wanted, nodes), addresses, unchecked: [] }).problems;
  };
  const listener = { address: '*', port: 8080, process: 'python3' };

  test('accept a unit that is running on every node, and may still be warming up', () => {
    const rest = { listeners: [{ ...listener, isOwn: true }], checkProblem: 'status 503' } as const;
    expect(problems(['n1', 'n2'].map((name) => node(name, { isRunning: true }, rest)))).toEqual([]);
  });

  test('refuse a URL that the running service does not know', () => {
    expect(problems([node('n1', { isRunning: true }, { checkProblem: 'status 404' })])).toEqual([
      expect.stringContaining('correct --check'),
    ]);
  });

  test('name each problem once, with its nodes', () => {
    const nodes = [node('n1', { namedFiles: ['/opt/shop.py'] }), node('n2'), node('n3')];
    expect(problems(nodes)).toEqual([
      'on n2, n3: /opt/shop.py is missing, but other nodes have it; list it in --files',
    ]);
  });

  test('find another process on a port that the unit uses elsewhere', () => {
    const nodes = [
      node('n1', { isRunning: true }, { listeners: [{ ...listener, isOwn: true }] }),
      node('n2', {}, { listeners: [listener] }),
    ];
    expect(problems(nodes, service('shop --unit shop'))).toEqual([
      'on n2: port 8080 is in use by python3; stop it first',
    ]);
  });

  test('require an unused address on a connected network, unless the interface is named', () => {
    const at = (rest: string, found = {}) => problems([node('n1', found)], service(`a --unit a --ip ${rest}`)).join();
    expect(at('10.0.0.1')).toContain('already assigned to eth0');
    expect(at('10.0.0.9', { addressOwner: '02:00:00:00:00:09' })).toContain('in use by the host');
    expect(at('10.0.1.9')).toContain('not on a connected network');
    expect(at('fd00::9')).toContain('not on a connected network');
    expect(at('10.0.1.9/32 --nic eth0')).toBe('');
  });
});

describe('the installation of a unit', () => {
  const named = (...ids: readonly string[]) => ids.map((unitId, index) => node(`n${index + 1}`, { unitId }));

  test('resolves an alias, even if only one node has it', () => {
    const other = configured('primitive web systemd:nginx');
    expect(aliasedUnit('redis.service', named('redis.service', 'redis-server.service'), other)).toBe(
      'redis-server.service',
    );
    expect(aliasedUnit('redis.service', [...named('redis.service'), node('n2')], other)).toBeUndefined();
    expect(() => aliasedUnit('db.service', named('a.service', 'b.service'), other)).toThrow('alias of different units');
  });

  test('keeps an alias that a resource already uses', () => {
    const nodes = [node('n1', { unitId: 'mariadb.service' })];
    expect(aliasedUnit('mysql.service', nodes, configured('primitive db systemd:mysql'))).toBeUndefined();
  });

  test('keeps a service on a node where all its running units are', () => {
    const running = (...lists: readonly string[]) =>
      lists.map((list) => ({ target: { name: 'a' }, running: list.split(' '), enabled: [], unused: [], problems: [] }));
    expect(nodesWithData('a', running('n1 n2', 'n2'), false)).toEqual(['n2']);
    expect(() => nodesWithData('a', running('n2'), false, 'n1')).toThrow('without its data');
  });
});

describe('the generated configuration', () => {
  const defaults = 'rsc_defaults allow-duplicates=true\n';

  test.each(['a --command run --ip 10.0.0.100', 'a --compose /srv/a'])(
    'does not inherit allow-duplicates: %s',
    (line) => {
      const configuration = configured(defaults + textOf(service(line), [node('n1')]));
      const classes = ['a', 'a-ip', 'a-server', 'a-containers'].map((id) => recoveryClass(configuration, id));
      expect(new Set(classes)).toEqual(new Set(['exclusive']));
    },
  );

  test('is recognized when the command is repeated, also as release 0.6.0 wrote it', () => {
    const released = textOf(shop, [node('n1')]).replace(' allow-duplicates=false', '');
    const isDefined = (request: ServiceRequest) => isDefinedAs(configured(released), request, surveyed(request));
    expect(isDefined(shop)).toBe(true);
    expect(isDefined(service('other --unit other'))).toBe(false);
    expect(() => isDefined(service('shop --unit shop --ip 10.0.0.101'))).toThrow('--ip: 10.0.0.100 → 10.0.0.101');
    expect(() => isDefined(service('shop --unit shop'))).toThrow(/systole service set shop .* --unset ip$/s);
  });

  test.each([
    'a --unit report.timer',
    'a --unit nginx --ip 10.0.0.100 --stateless',
    'a --command run --ip 10.0.0.100 --stateless',
    'a --compose /srv/a --ip 10.0.0.100 --stateless',
    'a --unit nginx --ip 10.0.0.100/24 --check http://localhost/',
    'a --command run --forking --user u --directory /srv --env A=1 --env-file /etc/a --stop-timeout 5min',
    'a --compose /srv/a --engine podman --ip fd00::9',
    'a --unit nginx --stateless',
    'a --unit php --command run --unit nginx --ip 10.0.0.100 --ip fd00::9 --check http://localhost/',
    'a --unit php --unit nginx --ip 10.0.0.100 --ip fd00::9 --check http://localhost/ --stateless',
  ])('is valid for %s', (line) => {
    const text = textOf(service(line), [node('n1')]).replace('A=******', 'A=1');
    const configuration = configured(`node 1: n1\nnode 2: n2\n${text}`);
    expect(lint(configuration, 0, { hasDevice: true }).filter(({ text }) => !/fenc/.test(text))).toEqual([]);
    expect(isDefinedAs(configuration, service(line), surveyed(service(line)))).toBe(true);
    const classes = new Set(configuration.resources.map(({ id }) => recoveryClass(configuration, id)));
    expect([...classes]).toEqual([line.includes('--stateless') ? 'stateless' : 'exclusive']);
  });

  test.each([
    [
      ['--command', 'run', '--directory', '/srv/my shop', '--env-file', '/srv/my shop/.env'],
      'directory="/srv/my shop"',
    ],
    [['--compose', '/srv/my shop'], "compose check '/srv/my shop'"],
    [['--compose', '/srv/my shop', '--ip', '10.0.0.100', '--stateless'], 'directory="/srv/my shop"'],
  ])('keeps the spaces in the paths of %j', (words, expected) => {
    const text = textOf(service('a', ...words), [node('n1')]);
    expect(text).toContain(expected);
    expect(configured(text).resources).not.toEqual([]);
  });

  test("outlasts the unit's longest timeouts, unless the operator sets them", () => {
    const nodes = [node('n1', { startTimeoutMs: 5000 }), node('n2', { stopTimeoutMs: 180_000 })];
    expect(textOf(shop, nodes)).toContain('op start interval=0s timeout=100s op stop interval=0s timeout=190s');
    expect(textOf(service('a --unit a --start-timeout 5min'), nodes)).toContain('op start interval=0s timeout=300s');
  });

  test('compares only the configuration files that are the same now', () => {
    const nodes = ['n1', 'n2'].map((name) => node(name, { configuration: { '/etc/a': 'same', '/etc/b': name } }));
    expect(textOf(shop, nodes)).toContain('standby-files="/etc/a" ');
    expect(comparedFiles(nodes).differing).toEqual(['/etc/b']);
    expect(textOf(service('a --unit a --standby-files', ''), nodes)).not.toContain('/etc/a');
  });

  /** Each node has these files in /etc/a, with its name as their content. */
  const withOwnFiles = (...names: readonly string[]) =>
    ['n1', 'n2'].map((name) => {
      const own = Object.fromEntries(names.map((one) => [`/etc/a/${one}`, name]));
      const configurationFiles = { '/etc/a': 'same', '/etc/a/master.cf': 'same', ...own };
      return node(name, { configuration: { '/etc/a': name }, configurationFiles });
    });

  test('excludes only the file that differs, and says so', () => {
    const nodes = withOwnFiles('main.cf');
    expect(textOf(shop, nodes)).toMatch(/standby-files="\/etc\/a" .*standby-files-exclude="\/etc\/a\/main.cf" /);
    expect(comparisonWarnings('shop', { program: { kind: 'unit', value: 'a.service' }, nodes })).toEqual([
      expect.stringMatching(/will not be compared: \/etc\/a\/main.cf\. .*--files PATH/),
    ]);
  });

  test.for([
    [['sub', 'sub/one', 'sub/two'], ['/etc/a/sub']],
    [['sub/a,b'], ['/etc/a/sub']],
    [['a,b'], ['/etc/a']],
    [Array.from({ length: 11 }, (_, index) => `file${index}`), ['/etc/a']],
  ] as const)('if %j differ, leaves out %j', ([names, differing]) => {
    expect(comparedFiles(withOwnFiles(...names)).differing).toEqual(differing);
  });
});
