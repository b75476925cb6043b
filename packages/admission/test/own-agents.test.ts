/** Admission control with the verdicts of the shipped agents. */
import { type Cib, emptyCib } from '@systole/cib';
import { standardPlaces } from '@systole/ra';
import { parameterValidator } from '@systole/ra/installed';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { admitChange, type AdmissionFacts } from '../src/admit-change.ts';

const places = {
  ...standardPlaces({ ra: `${import.meta.dirname}/../../ra`, stonith: '/nowhere' }),
  node: process.execPath,
};
const cibOf = (script: string): Cib => ({ ...emptyCib, configuration: configured(script) });

const admit = (before: string, after: string, more: Partial<AdmissionFacts> = {}) =>
  admitChange(cibOf(before), cibOf(after), { now: 0, validate: parameterValidator(places, () => 0), ...more });

test.for([
  ['check params run=true every=5sec', 'every'],
  ['check params run=true down=0', 'down'],
  ['check params run=true tcp="db:5432"', 'run'],
  ['check', ''],
  ['vip params ip=10.0.0.1000', 'ip'],
  ['vip params ip="10.0.0.5/24"', 'ip'],
  ['vip params ip=10.0.0.5 additional_ips="10.0.0.6,10.0.0.7"', 'additional_ips'],
  ['vip params ip=10.0.0.5 params rule #uname eq n2 cidr_netmask=33', 'cidr_netmask'],
  ['ipvs params rules="-A -t 10.0.0.1:80; check tcp evry=1s"', 'rules'],
  ['ipvs params file=/etc/passwd drain=web1', 'drain'],
  ['realserver params ip=10.0.0.5 method=nat', 'method'],
] as const)('%s is refused', ([definition, parameter]) => {
  expect(admit('', `primitive a ocf:systole:${definition}`).errors).toMatchObject([{ id: 'a', parameter }]);
});

test.for([
  'check params run=true every=5s up-delay=2s',
  'vip params ip=10.0.0.5 nic=absent0',
  'vip params rule #uname eq n1 ip=10.0.0.5 params rule #uname eq n2 ip=10.0.1.5',
  'vip params ip="lrm://"',
  'ipvs params file=/etc/passwd',
  'ipvs params file=/only/on/other/nodes',
])('%s is accepted', (definition) => {
  expect(admit('', `primitive a ocf:systole:${definition}`)).toMatchObject({ errors: [], warnings: [] });
});

const stored = 'primitive a ocf:systole:vip params ip=10.0.0.1000';

test('a stored mistake blocks no change, and --force overrides a new one', () => {
  for (const after of [`${stored} meta target-role=Stopped`, `${stored} op monitor interval=5s`])
    expect(admit(stored, after)).toMatchObject({ errors: [], warnings: [] });
  expect(admit(stored, `${stored} nic=eth1`)).toMatchObject({ errors: [], warnings: [{ id: 'a' }] });
  expect(admit('', stored, { override: 'force' })).toMatchObject({ errors: [], warnings: [{ id: 'a' }] });
});

test('an agent that does not answer causes a warning', () => {
  expect(admit('', stored, { validate: () => ({ type: 'unknown' }) })).toMatchObject({
    errors: [],
    warnings: [{ text: expect.stringContaining('were not validated') as string }],
  });
});

test.for([' meta target-role=Stopped', '\ngroup g a meta target-role=Stopped'])(
  'a stopped resource causes only a warning',
  (stopped) => {
    expect(admit('', stored + stopped)).toMatchObject({ errors: [], warnings: [{ id: 'a' }] });
  },
);
