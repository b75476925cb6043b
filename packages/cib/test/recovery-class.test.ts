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

/** The class, what keeps the resource from being stateless, and what it starts after. */
function summary(configuration: Configuration, id: string): string {
  const { class: name, obstacle, startsAfter = [] } = recoveryOf(configuration, id);
  const cause = obstacle === undefined || obstacle.type === 'single-copy' ? [] : Object.values(obstacle);
  return [name, ...cause, ...startsAfter.map(({ other }) => `after ${other}`)].join(' ');
}

const harmless = 'primitive x ocf:heartbeat:Dummy meta allow-duplicates=true';
const byDefault = 'rsc_defaults allow-duplicates=true\nprimitive x';
const check = 'primitive ready ocf:systole:check params run=true\nclone checks ready';
const ping = 'primitive ping ocf:pacemaker:ping\nclone pings ping';

test.for([
  // The attribute and its inheritance.
  ['', 'ip', 'stateless'],
  ['', 'app:1', 'stateless'],
  ['', 'db', 'exclusive'],
  ['', 'unknown', 'exclusive'],
  ['group g db meta allow-duplicates=true', 'db', 'stateless'],
  ['rsc_defaults allow-duplicates=true', 'db', 'exclusive'],
  [`${byDefault} ocf:systole:vip`, 'x', 'stateless'],
  [`${byDefault} systemd:shop`, 'x', 'exclusive'],
  [`${byDefault} systemd:shop\nclone p x`, 'p', 'stateless'],
  [`${byDefault} ocf:systole:command\nclone p x`, 'p', 'stateless'],
  [`${byDefault} ocf:pacemaker:controld\nclone p x`, 'p', 'exclusive'],
  [`${byDefault} Filesystem params fstype=gfs2\nclone p x`, 'p', 'exclusive'],
  [`${byDefault} Filesystem params fstype=nfs4`, 'x', 'stateless'],
  ['primitive x Filesystem params fstype=xfs\ngroup g x db meta allow-duplicates=true', 'x', 'exclusive'],
  ['primitive x Filesystem params fstype=xfs\ngroup g x db meta allow-duplicates=true', 'db', 'dependent group g x'],
  ['primitive x systemd:mariadb\ngroup g x meta allow-duplicates=true', 'g', 'exclusive'],
  ['rsc_template t ocf:heartbeat:mysql meta allow-duplicates=true\nprimitive x @t', 'x', 'exclusive'],
  ['primitive x ocf:systole:redis\nclone p x meta promotable=true allow-duplicates=true', 'p', 'exclusive'],
  ['primitive x systemd:mariadb meta allow-duplicates=true', 'x', 'stateless'],
  ['rsc_defaults rule #uname eq n1 allow-duplicates=true\nprimitive x ocf:systole:vip', 'x', 'exclusive'],
  ['rsc_template t ocf:heartbeat:Dummy meta allow-duplicates=true\nprimitive x @t', 'x', 'stateless'],
  [`${byDefault} ocf:systole:vip\ngroup g x meta allow-duplicates=false`, 'x', 'exclusive'],
  [`${byDefault} systemd:shop\nclone p x meta promotable=true`, 'x', 'exclusive'],
  [`${byDefault} systemd:shop\nclone p x meta rule #uname eq n1 promotable=true`, 'p', 'exclusive'],
  ['rsc_defaults allow-duplicates=true promotable=true\nprimitive x systemd:shop\nclone p x', 'p', 'exclusive'],
  [`${byDefault} systemd:shop\nclone p x meta promotable=false`, 'p', 'stateless'],
  [
    'rsc_defaults allow-duplicates=true\nprimitive x ocf:systole:notify\nclone p x meta promotable=true',
    'p',
    'dependent attribute promotable',
  ],
  // The definition.
  ['rsc_defaults requires=quorum', 'ip', 'dependent attribute requires'],
  [`${harmless}\ngroup g x db`, 'x', 'dependent group g db'],
  [`${harmless}\ngroup g x db`, 'g', 'exclusive'],
  [`${harmless}\nclone p x meta promotable=true`, 'p', 'dependent attribute promotable'],
  ['primitive f stonith:fence_test meta allow-duplicates=true', 'f', 'dependent agent fence device'],
  ['rsc_defaults requires=nothing', 'ip', 'stateless'],
  [`${harmless} remote-node=guest`, 'x', 'dependent attribute remote-node'],
  [`${harmless} container=db`, 'x', 'dependent attribute container'],
  ['primitive r ocf:pacemaker:remote meta allow-duplicates=true', 'r', 'dependent agent remote node connection'],
  // Advisory constraints.
  ['location l ip -inf: n1', 'ip', 'stateless'],
  ['colocation c 10: db ip', 'ip', 'stateless'],
  ['colocation c -10: ip db', 'ip', 'stateless'],
  ['colocation c 10: ( db ip ) web', 'ip', 'stateless'],
  ['order o Optional: db web', 'app', 'stateless'],
  ['order o Optional: ip db', 'ip', 'stateless'],
  ['order o 0: db ip', 'ip', 'stateless'],
  // Starting after a resource that has state.
  ['order o Mandatory: db web', 'app', 'stateless after db'],
  ['order o Mandatory: db web', 'ip', 'stateless'],
  ['order o Mandatory: db app ip', 'web', 'stateless after db'],
  ['order o Mandatory: ( db app )', 'web', 'stateless'],
  ['tag all db\norder o Mandatory: all ip', 'ip', 'stateless after db'],
  ['order o Mandatory: ip db symmetrical=false', 'ip', 'stateless'],
  ['order o Mandatory: db:promote ip:start', 'ip', 'stateless after db'],
  [`${harmless}\norder o Mandatory: x ip`, 'ip', 'stateless'],
  // Mandatory ties.
  ['order o Mandatory: db:start ip:stop', 'ip', 'dependent order o db'],
  ['order o Serialize: ( db ip )', 'ip', 'dependent order o db'],
  [`${harmless}\ncolocation c inf: x ip\ncolocation d inf: ip db`, 'x', 'dependent colocation c ip'],
  [
    'rsc_template t ocf:heartbeat:Dummy meta allow-duplicates=true\nprimitive x @t\ncolocation c inf: t db',
    'x',
    'dependent colocation c db',
  ],
  ['colocation c inf: ip db', 'ip', 'dependent colocation c db'],
  ['colocation c inf: db ip', 'ip', 'dependent colocation c db'],
  ['colocation c -inf: db ip', 'ip', 'dependent colocation c db'],
  ['colocation c inf: db ip web', 'app', 'dependent colocation c db'],
  ['order o Mandatory: ip db', 'ip', 'dependent order o db'],
  ['order o Mandatory: web ip db', 'app', 'dependent order o ip'],
  ['order o Mandatory: db:stop ip:start', 'ip', 'dependent order o db'],
  ['order o Serialize: db ip', 'ip', 'dependent order o db'],
  ['colocation c inf: web db\ncolocation d inf: ip web', 'ip', 'dependent colocation d web'],
  ['rsc_ticket t site: ip', 'ip', 'dependent ticket t'],
  // Node checks.
  [check, 'ready', 'stateless'],
  [ping, 'pings', 'stateless'],
  [`${check}\nrsc_defaults allow-duplicates=false`, 'checks', 'stateless'],
  [`${check} meta allow-duplicates=false`, 'ready', 'exclusive'],
  [`${check}\ncolocation c inf: ip checks\norder o Mandatory: checks web`, 'ip', 'stateless'],
  [`${check}\ncolocation c inf: db checks\norder o Mandatory: checks db`, 'ready', 'stateless'],
  [`${check}\ncolocation c inf: checks db`, 'ready', 'exclusive colocation c db'],
  ['primitive ready ocf:systole:check\ngroup g ready db', 'ready', 'exclusive group g db'],
] as const)('with %j, %s is %s', ([more, id, expected]) => {
  expect(summary(withDatabase(more), id)).toBe(expected);
});

test("Pacemaker's node checks are ordinary resources in a configuration that does not use allow-duplicates", () => {
  const configuration = configured(`node n1\n${check}\n${ping}`);
  expect(['checks', 'pings'].map((id) => recoveryClass(configuration, id))).toEqual(['stateless', 'exclusive']);
});

test('the cluster has the strictest class of its resources', () => {
  const classes = ['node n1', standby, `${standby}rsc_ticket t site: ip`].map((script) => configured(script));
  expect(classes.map(clusterRecoveryClass)).toEqual(['exclusive', 'stateless', 'dependent']);
  expect(clusterRecoveryClass(withDatabase(''))).toBe('exclusive');
  expect(recoveryClass(withDatabase(''), 'web')).toBe('stateless');
});

test.for([
  ['ocf:systole:notify', 'requires=nothing', 'stateless'],
  ['ocf:systole:notify', '', 'dependent'],
  ['ocf:pacemaker:Stateful', 'requires=nothing', 'dependent'],
] as const)('a promotable clone of %s that allows duplicates, with %j, is %s', ([agent, more, expected]) => {
  const clone = `primitive x ${agent}\nclone roles x meta promotable=true allow-duplicates=true ${more}`;
  expect(recoveryClass(configured(clone), 'roles')).toBe(expected);
});
