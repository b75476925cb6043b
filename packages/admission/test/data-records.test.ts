/** Only a `service` command loses the record of where a service's data is. An undo or a restore puts it back. */
import { dataRecordsOf, type Origin, versionsOf } from '@systole/cib';
import { withDataRecords } from '@systole/language/draft/data-records';
import { expect, test } from 'vitest';
import { cluster } from '../../status/test/resilience-support.ts';
import { dataRecordViolations } from '../src/data-records.ts';

const parse = (text: string) => cluster(text === '' ? [] : text.split('; ')).configuration;
const wiki = (meta = '', id = 'wiki'): string => `primitive ${id} systemd:wiki${meta && ` meta ${meta}`}`;
const [found, declared] = [wiki('data-node=n2'), wiki('data-node=n2 data-storage=local')];
const address = 'primitive vip ocf:heartbeat:IPaddr2 params ip=10.0.0.100';

/** `states` are the live configuration, and then the earlier ones. */
function verdict(states: readonly string[], wanted: string, origin: Origin = { type: 'other' }): string {
  const [live = '', ...history] = states;
  const violations = dataRecordViolations(parse(live), parse(wanted), { origin, earlier: () => history.map(parse) });
  return violations.map(({ override }) => (override === undefined ? 'refused' : 'needs force')).join() || 'accepted';
}

const server = 'primitive server ocf:systole:mariadb';
const database = `${server}; clone db server meta promotable=true`;

const cases: readonly (readonly [readonly string[], string, string])[] = [
  [[database], server, 'refused'],
  [[database], '', 'accepted'],
  [[database], database.replace(' db ', ' renamed '), 'accepted'],
  [[found], wiki(), 'refused'],
  [[found], wiki('data-node=n1'), 'refused'],
  [[found], wiki('', 'renamed'), 'refused'],
  [[found], `${found}; ${wiki('', 'second')}`, 'accepted'],
  [[found], wiki('data-storage=shared'), 'accepted'],
  [[declared], wiki('data-storage=shared'), 'refused'],
  [[declared], '', 'accepted'],
  [[wiki('data-mounts=/a:/b')], wiki('data-mounts=/a'), 'needs force'],
  [[wiki('data-mounts=/a')], wiki('data-mounts=/a:/b'), 'accepted'],
  [[wiki('data-mounts=/a')], found, 'needs force'],
  [[wiki('data-node=n2 data-mounts=/a')], found, 'needs force'],
  [[wiki('data-node=n2 data-mounts=/a')], wiki(), 'refused'],
  [[`${address}; ${wiki()}; group site vip wiki meta data-node=n2`], `${address}; ${found}`, 'accepted'],
  [['', '', found], wiki(), 'refused'],
  [['', wiki(), found], wiki(), 'accepted'],
  [[wiki(), found], wiki('', 'renamed'), 'accepted'],
  [['', wiki('data-node=gone')], wiki(), 'accepted'],
  [[wiki('data-node=gone')], wiki(), 'refused'],
  [['', declared], wiki('data-storage=none'), 'accepted'],
  [['', declared], `${wiki()}; clone all wiki`, 'accepted'],
  [[''], wiki('data-storage=local'), 'needs force'],
  [[''], `${wiki('data-storage=local')}; clone all wiki`, 'accepted'],
  [[wiki()], wiki('data-storage=local'), 'accepted'],
];

test.for(cases)('after %j, "%s" is %s', ([states, wanted, expected]) => {
  expect(verdict(states, wanted)).toBe(expected);
});

test.for([
  [[found], wiki('data-node=n1'), 'accepted'],
  [['', found], wiki(), 'accepted'],
  [['', wiki('data-node=n2 data-mounts=/a')], found, 'accepted'],
  [['', found], wiki('data-node=n1'), 'needs force'],
] as const)('after %j, "%s" from a service command is %s', ([states, wanted, expected]) => {
  expect(verdict(states, wanted, { type: 'service', verb: 'add', service: 'wiki' })).toBe(expected);
});

test('a restore that omits or contradicts a record gets it back, and is then accepted', () => {
  const shapes = [wiki, (meta: string) => `${wiki(meta)}; ${address}; group site wiki vip`];
  const records = [
    'data-node=n2',
    'data-node=n2 data-storage=local data-mounts=/a',
    'data-storage=shared data-mounts=/a:/b',
  ];
  const earlier = ['', 'data-node=n1 data-storage=local data-mounts=/c', 'data-storage=none'];
  for (const shape of shapes)
    for (const live of records.map((meta) => parse(wiki(meta))))
      for (const wanted of earlier.map((meta) => parse(shape(meta)))) {
        const restored = withDataRecords(live, wanted);
        const { service: _service, ...record } = dataRecordsOf(live).get('wiki') ?? {};
        expect(dataRecordsOf(restored).get('wiki')).toMatchObject(record);
        expect(dataRecordViolations(live, restored)).toEqual([]);
      }
});

test('an earlier configuration keeps the release that the nodes have', () => {
  const live = parse(wiki('systole-release=bbbbbbbbbbbb'));
  for (const earlier of [wiki(), wiki('systole-release=aaaaaaaaaaaa')])
    expect(versionsOf(withDataRecords(live, parse(earlier))).get('wiki')).toEqual({ release: 'bbbbbbbbbbbb' });
  expect(versionsOf(withDataRecords(parse(wiki()), live)).size, 'a retired release does not return').toBe(0);
});
