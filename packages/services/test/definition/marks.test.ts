import { lint } from '@systole/admission/lint/lint';
import { serviceHazards } from '@systole/admission/lint/services';
import {
  applyChange,
  type Configuration,
  constraintPurpose,
  diff,
  emptyCib,
  emptyConfiguration,
  exportCib,
  importCib,
  servicesOfConfiguration,
  type Volume,
  withPurpose,
} from '@systole/cib';
import { setRole } from '@systole/language/edits/resource-meta';
import { printConfiguration } from '@systole/language/session';
import { reportRolls } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../cli/test/support.ts';
import { running } from '../../../pe/test/support/running.ts';
import { isDefinedAs } from '../../src/definition/addition.ts';
import { stagesOf } from '../../src/definition/change-plan.ts';
import { assign, edited } from '../../src/definition/draft-edits.ts';
import { withMarks } from '../../src/definition/marks.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { serviceNamed } from '../../src/parts.ts';
import { removeService } from '../../src/steps/steps.ts';
import { withCopies, withVolume } from '../../src/volume/definition.ts';
import { added, change, service, surveyed } from './support.ts';

const create = (line: string, before?: Configuration): Configuration => added(service(line), before).configuration;

function set(before: Configuration, line: string): Configuration {
  const request = change(before, line);
  return stagesOf(before, request, surveyed(request)).final;
}

const load = (text: string, base = emptyConfiguration): Configuration =>
  configured('load update file', base, { readFile: () => text });

const rewritten = (configuration: Configuration, edit: (text: string) => string): Configuration =>
  load(edit(printConfiguration(configuration)));

const withoutMeta = (text: string): string =>
  text.replaceAll(/ systole-(?:service|role|definition)=(?:"[^"]*"|\S+)/g, '');
const withoutComments = (text: string): string => text.replaceAll(/^# systole-.*\n/gm, '');

/** As release 0.7.0 has written it. */
const unmarked = (configuration: Configuration): Configuration =>
  rewritten(configuration, (text) => withoutComments(withoutMeta(text)));

const members = (configuration: Configuration): Record<string, string> =>
  Object.fromEntries(servicesOfConfiguration(configuration).map(({ name, tops }) => [name, tops.join(' ')]));

const warnings = (configuration: Configuration): readonly string[] =>
  serviceHazards(configuration).map(({ text }) => text);

const copyOn = (node: string) => ({ node, address: '10.0.0.1', id: `D00000000000000${node[1]}`, disk: '/dev/vdb' });
const volume: Volume = {
  name: 'wiki',
  clone: 'wiki-data',
  primitive: 'wiki-volume',
  directories: ['/var/lib/wiki'],
  sizeMib: 100,
  minor: 100,
  port: 7800,
  copies: [copyOn('n1'), copyOn('n2')],
};

const shopLine = 'shop --unit shop --ip 10.0.0.100 --check http://localhost/ --stateless --needs wiki';
const plain = create('wiki --unit wiki', create('backup --unit backup'));
const all = create(shopLine, withVolume(plain, volume));
const expected = { backup: 'backup', wiki: 'wiki wiki-data', shop: 'shop shop-ip' };

describe('the marks of a service', () => {
  test('name its parts and the purposes of its constraints', () => {
    expect(
      printConfiguration(all)
        .match(/systole-service=\w+ systole-role=\w+/g)
        ?.toSorted(),
    ).toEqual(
      ['backup main', 'shop address', 'shop main', 'wiki main', 'wiki volume'].map((one) =>
        one.replace(/(\w+) (\w+)/, 'systole-service=$1 systole-role=$2'),
      ),
    );
    expect(Object.fromEntries(all.constraints.map((one) => [one.id, constraintPurpose(one)]))).toEqual({
      'wiki-with-data': 'volume',
      'wiki-after-data': 'volume',
      'wiki-data-nodes': 'volume-nodes',
      'shop-ip-with-shop': 'address',
      'shop-after-wiki': 'needs',
    });
    expect(warnings(all)).toEqual([]);
  });

  test('are written for a PostgreSQL pair', () => {
    const pair = added(
      service('database --database postgresql --data-from n1 --standby n2 --ip 10.0.0.9'),
    ).configuration;
    const tied = configured('primitive p Dummy\nclone c p\ncolocation near 10: address c', pair);
    expect(members(tied)).toEqual({ database: 'database address', c: 'c' });
  });

  test('survive the text and the XML of the configuration', () => {
    const imported = importCib(exportCib({ ...emptyCib, configuration: all }));
    // A file never brings back a volume's record.
    const statements = (configuration: Configuration): readonly string[] =>
      printConfiguration(configuration)
        .split(/(?<!\\|^#.*)\n/m)
        .filter((one) => !one.includes('.record '))
        .toSorted();
    for (const copy of [rewritten(all, String), imported.ok ? imported.value.cib.configuration : emptyConfiguration])
      expect(statements(copy)).toEqual(statements(all));
  });

  test("keep the operator's comments and meta attributes", () => {
    const text = '# ticket 12\ncolocation shop-ip-with-shop 1000: shop-ip shop';
    const tagged = edited(load(text, unmarked(all)), (draft) => assign(draft, 'shop-ip', 'meta', 'service', 'billing'));
    const before = configured('rsc_defaults service=wiki', tagged);
    const after = withMarks(before, 'shop');
    expect(printConfiguration(after)).toContain('# ticket 12\n# systole-address\ncolocation');
    expect(printConfiguration(after)).toContain('service=billing');
    expect(members(after)).toEqual(expected);
    const [tie] = after.constraints.filter(({ id }) => id === 'shop-ip-with-shop');
    expect(tie && withPurpose(tie, undefined).comments).toEqual(['ticket 12']);
  });

  test('follow a rename', () => {
    const renamed = configured('rename wiki docs\nrename shop store\nrename wiki-data files', all);
    expect(members(renamed)).toEqual({ backup: 'backup', docs: 'docs files', store: 'store shop-ip' });
    expect(warnings(renamed)).toEqual([]);
    expect(definitionOf(renamed, 'store').needs).toEqual(['docs']);
    const moved = withCopies(renamed, { ...volume, clone: 'files', copies: [copyOn('n1'), copyOn('n3')] });
    expect(printConfiguration(moved)).not.toContain('n2');
    const reused = configured('primitive wiki Dummy\ncolocation x inf: wiki files:Promoted', renamed);
    expect(members(reused)).toMatchObject({ docs: 'docs files', wiki: 'wiki' });
  });

  test('are not inherited', () => {
    const defaults = 'rsc_defaults systole-service=shop systole-role=address';
    const after = configured(`${defaults}\nprimitive x IPaddr2 params ip=10.0.0.7\ncolocation c inf: x shop`, all);
    expect(members(after)).toEqual({ ...expected, x: 'x' });
    expect(warnings(after)).toEqual([expect.stringContaining('not inherited')]);
  });
});

describe('a hand-written constraint', () => {
  test.each([
    ['takes no volume', 'colocation c inf: backup wiki-data:Promoted', {}],
    ['takes no address', 'colocation c 10: shop-ip backup', {}],
    ['attaches no address', 'primitive x IPaddr2 params ip=10.0.0.7\ncolocation c inf: x shop', { x: 'x' }],
    [
      'attaches no address with a similar name',
      'primitive shop-ip2 IPaddr2 params ip=10.0.0.7\ncolocation c inf: shop-ip2 shop',
      { 'shop-ip2': 'shop-ip2' },
    ],
    [
      'attaches no volume',
      'primitive v ocf:systole:volume params name=v\nclone vs v\ncolocation c inf: backup vs',
      { vs: 'vs' },
    ],
  ])('%s', (_, script, others) => expect(members(configured(script, all))).toEqual({ ...expected, ...others }));

  test('is not a value of --needs', () => {
    const after = configured('order mine Mandatory: backup shop symmetrical=false', all);
    expect(definitionOf(after, 'shop').needs).toEqual(['wiki']);
    expect(printConfiguration(set(after, 'shop --unset needs'))).toContain('order mine');
  });

  test('does not redirect --needs from the address', () => {
    const after = set(configured('colocation c 10: shop-ip backup', all), 'backup --needs shop');
    expect(printConfiguration(after)).toContain('Mandatory: shop-ip backup');
  });
});

describe('a wrong mark', () => {
  const copy = 'primitive copy ocf:systole:vip params ip=10.0.0.7 meta systole-service=shop systole-role=address';
  const clone = 'primitive app Dummy\nclone blog app meta systole-service=shop systole-role=main';

  test.each([
    ['on a copied address', copy, ['copy']],
    ['on a copied service', `${copy}\n${clone}\n# systole-address\ncolocation c 1000: copy blog`, ['copy', 'blog']],
    [
      'on a program',
      'primitive app Dummy meta systole-service=shop systole-role=address\ncolocation c inf: app shop',
      ['app'],
    ],
    ['on a fence device', 'primitive f stonith:fence_test meta systole-service=shop systole-role=main', ['f']],
  ])('%s is reported, and its resource outlives the service that it names', (_, text, ids) => {
    const after = load(text, all);
    const rest = edited(after, (draft) => removeService(draft, serviceNamed(after, 'shop').ids));
    expect(rest.resources.map(({ id }) => id)).toEqual(expect.arrayContaining(ids));
    const reported = lint(after, 0).filter((one) => one.text.includes('is marked with'));
    expect(new Set(reported.map(({ id }) => id))).toEqual(new Set(ids));
  });

  test('on a copied colocation does not take the volume', () => {
    const after = load(
      '# systole-volume\ncolocation c inf: backup wiki-data:Promoted',
      rewritten(all, withoutComments),
    );
    expect(members(after)).toEqual(expected);
  });

  test('leaves a part without an owner if the evidence is even', () => {
    const text = 'primitive app Dummy\nclone blog app\n# systole-address\ncolocation c 10: shop-ip blog';
    const renamed = rewritten(all, (old) => withoutComments(old).replace('shop-ip-with-shop', 'follows'));
    const after = load(text, renamed);
    expect(members(after)).toMatchObject({ shop: 'shop', blog: 'blog', 'shop-ip': 'shop-ip' });
  });

  test('after a rename by an earlier release is reported, and corrected by the next change', () => {
    const stale = rewritten(configured('rename shop store', all), (text) =>
      text.replaceAll('systole-service=store', 'systole-service=shop'),
    );
    const reused = create('shop --unit other --stateless', configured('rename shop-server old', stale));
    expect(members(reused)).toMatchObject({ store: 'store shop-ip', shop: 'shop' });
    expect(warnings(reused)).toHaveLength(2);
    expect(warnings(set(reused, 'store --start-timeout 5min'))).toEqual([]);
  });

  test('of a deleted service does not give its address to a neighbor', () => {
    const after = configured(
      'primitive app Dummy\nclone blog app\ncolocation c 10: shop-ip blog\ndelete shop-server',
      all,
    );
    expect(members(after)).toMatchObject({ blog: 'blog', 'shop-ip': 'shop-ip' });
    expect(warnings(after)).toEqual([expect.stringContaining('is a service of its own')]);
  });
});

describe('a service of an earlier release', () => {
  const old = unmarked(all);

  test('has the same parts and settings', () => {
    expect(members(old)).toEqual(expected);
    expect(definitionOf(old, 'shop')).toEqual(definitionOf(all, 'shop'));
  });

  test('is marked by a change, but not by a repeated command', () => {
    for (const before of [old, all]) {
      expect(set(before, shopLine)).toEqual(before);
      expect(isDefinedAs(before, service(shopLine), surveyed(service(shopLine)))).toBe(true);
    }
    const after = set(old, 'shop --start-timeout 5min');
    expect(servicesOfConfiguration(after).flatMap(({ name, isMarked }) => (isMarked ? name : []))).toEqual(['shop']);
  });

  test('is marked without any action of the policy engine', () => {
    const cluster = running(`${printConfiguration(old)}\nproperty fencing-enabled=false`);
    for (const node of ['n1', 'n2']) cluster.setAttribute(node, 'master-wiki-volume', '100');
    cluster.settle();
    const { instances } = cluster.decide().clusterState;
    const active = instances.filter(({ activeNodes }) => activeNodes.length > 0).map(({ configId }) => configId);
    expect(active).toEqual(expect.arrayContaining(['wiki-server', 'wiki-volume', 'shop-server', 'shop-ip']));
    cluster.load(Object.keys(expected).reduce((each, name) => withMarks(each, name), cluster.cib.configuration));
    expect(servicesOfConfiguration(cluster.cib.configuration).every(({ isMarked }) => isMarked)).toBe(true);
    expect(cluster.decide().transition.actions).toEqual([]);
    expect(reportRolls(cluster.decide().clusterState)).toEqual([]);
  });

  test('stays stopped while it is marked and given a volume', () => {
    const cib = { ...emptyCib, configuration: unmarked(plain) };
    const addition = diff(cib, { ...cib, configuration: withVolume(cib.configuration, volume) });
    const stopped = edited(cib.configuration, (draft) => setRole(draft, ['wiki'], 'Stopped'));
    const applied = applyChange({ ...cib, configuration: stopped }, addition);
    expect(applied.ok ? printConfiguration(applied.value.configuration) : applied.error).toContain(
      'target-role=Stopped',
    );
  });

  test('may give a marked service its first address', () => {
    const text =
      'primitive blog-ip ocf:systole:vip params ip=10.0.0.7\ncolocation blog-ip-with-blog 1000: blog-ip blog';
    expect(members(load(text, create('blog --unit blog --stateless')))).toEqual({ blog: 'blog blog-ip' });
  });

  test('is reported if its --needs waits only for a volume', () => {
    const after = load('order shop-after-wiki Mandatory: wiki-data shop symmetrical=false', old);
    expect(serviceHazards(after).map(({ advice }) => advice)).toEqual(['systole service set shop --needs wiki']);
    expect(warnings(set(after, 'shop --needs wiki'))).toEqual([]);
  });
});

describe('the addresses of a clone', () => {
  const two = set(all, 'shop --ip 10.0.0.100 --ip 10.0.0.101');

  test("leave the service's own group when one remains, whatever its name", () => {
    expect(members(set(configured('rename shop-ips pool', two), 'shop --ip 10.0.0.101'))['shop']).toBe('shop shop-ip2');
    expect(members(set(unmarked(two), 'shop --ip 10.0.0.101'))['shop']).toBe('shop shop-ip2');
  });

  test("stay in the operator's group", () => {
    const own = configured('rename shop-ips pool', unmarked(two));
    expect(members(set(set(own, 'shop --start-timeout 5min'), 'shop --ip 10.0.0.101'))['shop']).toBe('shop pool');
  });

  test('are no longer awaited when they are removed, but the clone is', () => {
    const after = set(set(two, 'backup --needs shop'), 'shop --unset ip');
    expect(printConfiguration(after)).toContain('order backup-after-shop Mandatory: shop backup symmetrical=false');
  });
});

test('a service of release 0.7.0 keeps its address if that is also colocated with something else', () => {
  const tied = load('colocation near 10: shop-ip backup', unmarked(all));
  expect(members(tied)).toEqual(expected);
  expect(members(withMarks(tied, 'shop'))).toEqual(expected);
});

test('marking a service of release 0.7.0 marks its own constraints, and no others', () => {
  const { constraints } = withMarks(load('colocation near 10: shop-ip backup', unmarked(all)), 'shop');
  expect(Object.fromEntries(constraints.map((one) => [one.id, constraintPurpose(one)]))).toMatchObject({
    'shop-ip-with-shop': 'address',
    near: undefined,
  });
  expect(constraints.find(({ id }) => id === 'shop-after-wiki')?.comments).toEqual(['systole-needs']);
});

test('a template is not a service', () => {
  expect(members(configured('rsc_template base Dummy', all))).toEqual(expected);
});

test('an address that is a service by itself stays one when it is colocated with a clone', () => {
  const script = `primitive nginx systemd:nginx
clone web nginx
primitive web-ip ocf:systole:vip params ip=10.0.0.100 meta systole-service=web-ip systole-role=main
colocation c 1000: web-ip web`;
  expect(members(configured(script))).toEqual({ web: 'web', 'web-ip': 'web-ip' });
});
