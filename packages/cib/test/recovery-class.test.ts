import { clusterRecoveryClass, type Configuration, recoveryClass, recoveryOf } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';

const standby = `
node n1
primitive app ocf:heartbeat:Dummy
clone web app meta hot-standby=true allow-duplicates=true
primitive ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true
colocation ip-with-web 1000: ip web
`;
const withDatabase = (more: string): Configuration => configured(`${standby}primitive db ocf:heartbeat:Dummy\n${more}`);

/** The class, and the values of its cause unless that is the resource's own `allow-duplicates`. */
function summary(configuration: Configuration, id: string): string {
  const recovery = recoveryOf(configuration, id);
  return [recovery.class, ...(recovery.cause.type === 'allow-duplicates' ? [] : Object.values(recovery.cause))].join(
    ' ',
  );
}

const harmless = 'primitive x ocf:heartbeat:Dummy meta allow-duplicates=true';

test.for([
  ['', 'ip', 'stateless'],
  ['', 'app:1', 'stateless'],
  ['', 'db', 'exclusive'],
  ['', 'unknown', 'exclusive'],
  ['location l ip -inf: n1', 'ip', 'stateless'],
  ['colocation c inf: ip db', 'ip', 'dependent colocation c db'],
  ['colocation c 10: db ip', 'ip', 'dependent colocation c db'],
  ['order o Optional: db web', 'app', 'dependent order o db'],
  ['order o Mandatory: db web', 'ip', 'dependent colocation ip-with-web web'],
  ['order o Mandatory: ( db app )', 'web', 'dependent order o db'],
  ['tag all db\norder o Mandatory: all ip', 'ip', 'dependent order o db'],
  ['rsc_ticket t site: ip', 'ip', 'dependent ticket t'],
  ['rsc_defaults requires=quorum', 'ip', 'dependent attribute requires'],
  [`${harmless}\ngroup g x db`, 'x', 'dependent group g db'],
  [`${harmless}\ngroup g x db`, 'g', 'exclusive'],
  [`${harmless}\nclone p x meta promotable=true`, 'p', 'dependent attribute promotable'],
  ['group g db meta allow-duplicates=true', 'db', 'stateless'],
  ['rsc_defaults allow-duplicates=true', 'db', 'stateless'],
  ['rsc_defaults rule #uname eq n1 allow-duplicates=true', 'db', 'exclusive'],
  ['rsc_template t ocf:heartbeat:Dummy meta allow-duplicates=true\nprimitive x @t', 'x', 'stateless'],
  ['primitive x ocf:heartbeat:Dummy meta allow-duplicates=false\nrsc_defaults allow-duplicates=true', 'x', 'exclusive'],
] as const)('with %j, %s is %s', ([more, id, expected]) => {
  expect(summary(withDatabase(more), id)).toBe(expected);
});

test('the cluster has the strictest class of its resources', () => {
  const classes = ['node n1', standby, `${standby}rsc_ticket t site: ip`].map((script) => configured(script));
  expect(classes.map(clusterRecoveryClass)).toEqual(['exclusive', 'stateless', 'dependent']);
  expect(clusterRecoveryClass(withDatabase(''))).toBe('exclusive');
  expect(recoveryClass(withDatabase(''), 'web')).toBe('stateless');
});
