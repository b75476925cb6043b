import { readdirSync, readFileSync } from 'node:fs';
import type { Override } from '@systole/api';
import { type Cib, type Configuration, emptyCib, emptyConfiguration, importCib } from '@systole/cib';
import { parseDescription } from '@systole/ra';
import { describe, expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { admitAttributes, admitChange, type AdmissionFacts } from '../src/admit-change.ts';
import { lint } from '../src/lint/lint.ts';
import type { AgentLookup } from '../src/lint/parameters.ts';
import { refusalOf } from '../src/refusal.ts';

const metadata = parseDescription(`<resource-agent name="IPaddr2"><parameters>
  <parameter name="ip" required="1" unique="1"/>
  <parameter name="cidr_netmask"><content type="integer"/></parameter>
</parameters></resource-agent>`);

const agents: AgentLookup = ({ type }) => {
  if (type === 'Slow') return { type: 'failed', reason: 'no answer within 5s' };
  if (type === 'IPadr2') return { type: 'absent', installed: () => ['ocf:heartbeat:IPaddr2'] };
  const description = type === 'IPaddr2' ? metadata : parseDescription('<resource-agent name="any"/>');
  return description.ok ? { type: 'described', description: description.value } : expect.unreachable();
};

const cibOf = (configuration: Configuration): Cib => ({ ...emptyCib, configuration });
const base = configured('node n1 utilization memory=8\nnode n2\nprimitive web Dummy');

function admit(
  script: string,
  facts: Partial<AdmissionFacts> = {},
  before = base,
): { errors: string; warnings: string } {
  const { errors, warnings } = admitChange(cibOf(before), cibOf(configured(script, before)), {
    now: 0,
    agents,
    ...facts,
  });
  const inWords = (list: typeof errors): string => list.map(({ text, advice }) => `${text} → ${advice}`).join('\n');
  return { errors: inWords(errors), warnings: inWords(warnings) };
}

const admitted = { errors: '', warnings: '' };

const refused: readonly (readonly [script: string, message: string, override: Override])[] = [
  ['primitive a heartbeat:IPaddr2', 'did you mean ocf:heartbeat:IPaddr2?', 'import'],
  ['primitive a systmd:nginx', 'did you mean systemd:nginx?', 'import'],
  ['primitive a LSB:nginx', 'did you mean lsb:nginx?', 'import'],
  ['primitive a stonith:/usr/sbin/fence_ipmilan', 'did you mean stonith:fence_ipmilan?', 'import'],
  ['primitive a upstart:x', 'one of the classes ocf, lsb', 'import'],
  ['node "a;id"', '"a;id" is not a valid node name', 'import'],
  ['property no-quorum-policy=stpo', 'no-quorum-policy=stpo', 'import'],
  ['property ticket-lease=5s', 'ticket-lease=5s', 'import'],
  ['primitive a Dummy op monitor interval=10x', 'a op monitor: interval=10x', 'import'],
  ['primitive a Dummy meta target-role=Stoped', 'target-role=Stoped', 'import'],
  ['primitive a Dummy op monitor interval=10000000000s', 'exceeds the limit of 49 days', 'import'],
  ['location l /web-(/ 10: n1', 'is not a valid regular expression', 'import'],
  ['clone c web meta clone-max=1000000', 'c: clone-max=1000000 exceeds the limit', 'import'],
  ['clone c web meta clone-max=INFINITY', 'clone-max=INFINITY', 'import'],
  ['bundle b podman image=x replicas=5000', 'b: replicas=5000 exceeds the limit', 'import'],
  ['bundle b podman image=x replica=2', 'did you mean replicas?', 'import'],
  [`primitive a Dummy params x='${'€'.repeat(45_000)}'`, 'too large to pass to an agent', 'import'],
  ['primitive a IPaddr2 params ipp=10.0.0.1', 'a: ocf:heartbeat:IPaddr2 requires the parameter ip', 'force'],
  ['primitive a IPaddr2 params ip=""', 'requires the parameter ip', 'force'],
  [
    'primitive a Dummy op monitor intervall=10s',
    'intervall is not an operation attribute → did you mean interval?',
    'force',
  ],
  ['primitive a Dummy op stop timeout=20ms', 'a node is fenced when a stop fails', 'force'],
  ['op_defaults timeout=20ms', 'a node is fenced when a stop fails', 'force'],
];

describe.for(refused.map((row) => [row[0].slice(0, 60), ...row] as const))('%s', ([, script, message, override]) => {
  test('is refused, with the location and a remedy', () => {
    expect(admit(script).errors).toContain(message);
  });

  test(`is admitted with a warning only with the override ${override}`, () => {
    expect(admit(script, { override })).toEqual({ errors: '', warnings: expect.stringContaining(message) as string });
    expect(admit(script, { override: 'force' }).errors === '').toBe(override === 'force');
  });

  test('does not block other changes once it is stored', () => {
    expect(admit('primitive other Dummy\nproperty batch-limit=3', {}, configured(script, base))).toEqual(admitted);
  });
});

test('verify reports the same violations as admission, with the same text', () => {
  const script = 'primitive a heartbeat:IPaddr2 op monitor intervall=1s meta is-managed=flase';
  const { errors } = admitChange(cibOf(base), cibOf(configured(script, base)), { now: 0 });
  expect(errors).toHaveLength(3);
  expect(lint(configured(script, base), 0)).toEqual(expect.arrayContaining([...errors]));
});

test('a resource that breaks a rule can still be stopped and repaired', () => {
  const stored = configured('primitive a IPaddr2 op monitor interval=10x', base);
  const repaired = 'delete a\nprimitive a IPaddr2 params ip=10.0.0.1 op monitor interval=10s';
  expect(admit('delete a\nprimitive a IPaddr2 op monitor interval=10x meta target-role=Stopped', {}, stored)).toEqual(
    admitted,
  );
  expect(admit(repaired, {}, stored)).toEqual(admitted);
});

test.for([
  [
    'primitive a IPaddr2 params ip=10.0.0.1 cidr_netmsk=24',
    'has no parameter cidr_netmsk; did you mean "cidr_netmask"?',
  ],
  ['primitive a IPaddr2 params ip=10.0.0.1 cidr_netmask=x', 'expects a number'],
  ['primitive a IPadr2', 'on this machine; did you mean "ocf:heartbeat:IPaddr2"?'],
  ['primitive a Slow params x=1', 'the parameters were not checked'],
  ['primitive a Dummy meta target-roll=Stopped', 'did you mean target-role?'],
  ['primitive a Dummy meta priority=1 meta priority=2', 'priority has different values in two sets'],
  ['property batch-limit=1\nproperty second: batch-limit=2', 'property: batch-limit has different values in two sets'],
  ['primitive a Dummy op stop timeout=20s op stop timeout=90s', 'has two stop operations'],
  ['location l web 10: n3', 'refers to the node "n3"'],
  ['location l web rule 10: #uname eq n3', 'refers to the node "n3"'],
  ['property placement-strategy=balanced\nprimitive a Dummy utilization mem=1', 'did you mean memory?'],
  ['clone c web meta clone-max=900', 'above 80 % of the limit'],
])('%s is admitted with a warning', ([script = '', message = '']) => {
  expect(admit(script)).toEqual({ errors: '', warnings: expect.stringContaining(message) as string });
});

test.for([
  'property my-own-setting=yes pgsql_REPL_INFO=x',
  'primitive a Dummy meta owner=ops op monitor interval=10 timeout=PT1M depth=0 OCF_CHECK_LEVEL=10',
  'primitive a IPaddr2\ngroup g a params ip=10.0.0.1',
  'rsc_template t IPaddr2 params ip=10.0.0.1\nprimitive a @t',
  'primitive a systemd:getty@tty1\nprimitive b lsb:/opt/init/b',
  'primitive r1 ocf:pacemaker:remote params server=r1\nlocation l web 100: r1',
])('%s is admitted without a warning', (script) => {
  expect(admit(script)).toEqual(admitted);
});

test('removing a required parameter from a template is refused for the primitives that use it', () => {
  const before = configured('rsc_template t IPaddr2 params ip=10.0.0.1\nprimitive a @t', base);
  const resources = before.resources.map((one) => (one.id === 't' ? { ...one, parameters: [] } : one));
  const { errors } = admitChange(cibOf(before), cibOf({ ...before, resources }), { now: 0, agents });
  expect(errors).toMatchObject([{ id: 'a', parameter: 'ip' }]);
});

test.for([
  ['<primitive id="b$(id)" class="lsb" type="x"/>', 'is not a valid id'],
  ['<primitive id="b" class="lsb" type="x"><meta_attributes id-ref="gone"/></primitive>', 'refers to "gone"'],
])('XML that the shell could not express is refused: %s', ([xml = '', message = '']) => {
  const imported = importCib(`<configuration><resources>${xml}</resources></configuration>`);
  const after = imported.ok ? imported.value.cib : expect.unreachable();
  expect(refusalOf(admitChange(emptyCib, after, { now: 0 }))?.message).toContain(message);
});

test.for([
  ['<constraints><rsc_location id="l" rsc="b" score="1"/></constraints>', 'errors', 'l has no node'],
  ['<constraints><rsc_colocation id="c" rsc="b" with-rsc="b"/></constraints>', 'warnings', 'c has no score'],
  [
    '<fencing-topology><fencing-level id="f" index="1" target="n1" devices="ipmi"/></fencing-topology>',
    'warnings',
    'the device "ipmi"',
  ],
] as const)('XML that would have no effect is reported: %s', ([xml, level, message]) => {
  const imported = importCib(
    `<configuration><resources><primitive id="b" class="lsb" type="x"/></resources>${xml}</configuration>`,
  );
  const after = imported.ok ? imported.value.cib : expect.unreachable();
  expect(admitChange(emptyCib, after, { now: 0 })[level]).toMatchObject([
    { text: expect.stringContaining(message) as string },
  ]);
});

test.for([null, 7, {}, { ...emptyConfiguration, resources: [null] }, { ...emptyConfiguration, nodes: 'n1' }])(
  'a configuration of the wrong shape is refused: %j',
  (configuration) => {
    const admission = admitChange(cibOf(base), cibOf(configuration as never), {
      now: 0,
      agents,
      messageBytesMax: 65_536,
    });
    expect(admission.problems).not.toHaveLength(0);
  },
);

describe('size', () => {
  const facts = { messageBytesMax: 65_536, override: 'import' } as const;
  const large = (id: string, length = 20_000): string => `primitive ${id} lsb:x params s=${'x'.repeat(length)}\n`;

  test('a change is warned about at 80 % of the limit, and refused above it', () => {
    expect(admit(large('b'), facts, configured(large('a'), base))).toEqual(admitted);
    expect(admit(large('b', 30_000), facts, configured(large('a'), base)).warnings).toMatch(
      /8\d % of its limit of 64 KiB/,
    );
    expect(admit(large('c'), facts, configured(large('a') + large('b', 30_000), base)).errors).toContain(
      'of its limit',
    );
  });

  test('room for the status of new resources counts', () => {
    const many = Array.from({ length: 60 }, (_, index) => `primitive p${index} lsb:x`).join('\n');
    expect(admit(many, facts).errors).toMatch(/configuration [\d.]+ KiB, status \d\d\.\d KiB/);
  });

  test('an oversized CIB can be operated and shrunk', () => {
    const oversized = configured(['a', 'b', 'c', 'd', 'e'].map((id) => large(id)).join(''), base);
    expect(admit('delete a', facts, oversized)).toEqual(admitted);
    expect(admit('property maintenance-mode=true', facts, oversized)).toEqual(admitted);
    expect(admit(large('f', 2000), facts, oversized).errors).toContain('of its limit');
  });

  test('a value, a change or an attribute that is too large is refused', () => {
    expect(admit(large('a', 65_537)).errors).toMatch(/^[^\n]*\[a\][^\n]*65536 characters[^\n]*$/);
    expect(admit(large('a', 65_000), facts).errors).toContain('the limit (message_max) is 64 KiB');
    const { errors } = admitAttributes(cibOf(base), { node: 'n1', values: { a: 'x'.repeat(65_537) } }, 2 ** 24);
    expect(errors).toMatchObject([{ text: 'node n1: the value of a has 65537 characters, and the limit is 65536' }]);
  });
});

test('while Pacemaker is running, resources are admitted only in maintenance mode, regardless of overrides', () => {
  const facts = { isBesidePacemaker: true, override: 'import' } as const;
  expect(admit('primitive a Dummy', facts).errors).toContain('Pacemaker still manages the services');
  expect(admit('primitive a Dummy\nproperty maintenance-mode=true', facts)).toEqual(admitted);
});

const examples = `${import.meta.dirname}/../../../examples`;

test.for(readdirSync(examples, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.crm')))(
  'the example %s is admitted',
  (file) => {
    const after = cibOf(configured(readFileSync(`${examples}/${file}`, 'utf8')));
    expect(admitChange(emptyCib, after, { now: 0, messageBytesMax: 2 ** 24 })).toMatchObject({
      errors: [],
      warnings: [],
    });
  },
);
