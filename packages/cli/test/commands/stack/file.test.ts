/** What a stack file means, and how its errors are reported. */
import { decodeText } from '@systole/language/text/decode';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { readStack, servicesMax } from '../../../src/commands/stack/file.ts';
import { stackSchema } from '../../../src/commands/stack/schema.ts';
import { yamlLimits } from '../../../src/commands/stack/yaml-source.ts';
import { expectedFailure } from '../../../src/shell/failure.ts';

const example = `services:
  db: { postgresql: { strict: true, allow: 10.0.0.0/24 }, ip: 10.0.0.101 }
  web: { units: [php8.2-fpm, nginx], ip: 10.0.0.100, check: 'http://localhost/', stateless: true, needs: [db] }
`;

function errorOf(text: string, file = 'stack.yaml'): string {
  try {
    readStack(text, file);
  } catch (error) {
    return expectedFailure(error).text;
  }
  return expect.unreachable();
}

test('a file with a byte order mark and CRLF has its services and databases', () => {
  const text = decodeText(Buffer.from(`\ufeff${example.replaceAll('\n', '\r\n')}`), 'stack.yaml');
  expect(readStack(text, 'stack.yaml').entries).toMatchObject([
    { name: 'db', definition: { database: 'postgresql', ip: ['10.0.0.101'], strict: true, allow: ['10.0.0.0/24'] } },
    { name: 'web', definition: { units: ['php8.2-fpm.service', 'nginx.service'], stateless: true, needs: ['db'] } },
  ]);
});

test('values keep their spelling, and anchors can share options', () => {
  const env = 'env: { AT: 03:00, COUNTRY: no, VERSION: 1.10, MODE: 0755, DEBUG: True }';
  const { entries } = readStack(`services:\n  a: &a { commands: true, ${env} }\n  b: { <<: *a, user: 1000 }`, '-');
  expect(entries[1]?.definition).toEqual({
    commands: ['true'],
    user: '1000',
    env: { AT: '03:00', COUNTRY: 'no', VERSION: '1.10', MODE: '0755', DEBUG: 'True' },
  });
});

test('a relative path starts in the directory of the file, and standard input has none', () => {
  const text = 'services:\n  shop: { compose: ../shop }';
  expect(readStack(text, '/srv/stack/stack.yaml').entries[0]?.definition.compose).toBe('/srv/shop');
  expect(errorOf(text, '-')).toContain('standard input:2:11: error: shop: compose: expected an absolute path');
});

test.each([
  ['  web:\n    unitz: nginx', ':3:5: error: web: unknown option "unitz"; did you mean "units"?'],
  ['  web:\n    unit: a/b', ':3:5: error: web: units: "a/b" is not the name of a unit'],
  ['  web:\n    units: a\n    unit: b', ':4:5: error: web: specify either unit or units'],
  ['  {}\nalerts:\n  ops: { to: a@example.com }', ':4:3: error: ops: specify agent'],
  ['  {}\nalerts:\n  ops:\n    agent: /a\n    too: b', ':6:5: error: ops: unknown option "too"; did you mean "to"?'],
  ['  {}\nalerts:\n  ops:\n    agent: /a\n    select: disks', ':6:5: error: ops: select: expected nodes or'],
  ['  web: { unit: a }\nalerts:\n  web: { agent: /a }', ':4:3: error: web is the name of a service'],
  ['  web:\n    units: nginx\n    stateless: no', ':4:5: error: web: stateless: expected true or false'],
  ['  web:\n    units: nginx\n    start-timeout: 03:00', ':4:5: error: web: start-timeout: '],
  ['  web:\n    units: nginx\n    check:', ':4:5: error: web: check: requires a value'],
  [
    '  web:\n    units: nginx\n    ip:\n      - 10.0.0.1\n      - 10.0.0',
    ':6:9: error: web: ip: expected an IP address',
  ],
  ['  web: { units: a }\n  web: { units: b }', ':3:3: error: duplicate key "web"'],
  ['  web:\n\tunits: nginx', ':3:1: error: YAML does not allow tabs'],
  ['  web:\n    commands: echo a: b', ':3:15: error: unexpected ": "'],
  ['  web:\n    standby-files: *.conf', ':3:20: error: unknown alias'],
  ['  web:\n    commands: {{ program }}', 'must be in quotes'],
  ['  web: nginx', ':2:3: error: web: expected the options of a service'],
  ['  a: { units: a, needs: b }\n  b: { units: b, needs: a }', ':2:18: error: a: the needs form a cycle: a → b → a'],
  [
    '  a: { units: a, ip: 10.0.0.1 }\n  b: { postgresql: {}, ip: 10.0.0.1/24 }',
    ':3:24: error: b: a already has the address',
  ],
  ['  db: { postgres: {}, ip: 10.0.0.1 }', 'did you mean "postgresql"?'],
  [
    '  db: { postgresql: { stanby: n2 }, ip: 10.0.0.1 }',
    ':2:23: error: db: unknown option "stanby"; did you mean "standby"?',
  ],
  ['  db: { postgresql: {}, standby: n2, ip: 10.0.0.1 }', 'move it into postgresql'],
  ['  db: { postgresql: { allow: all }, ip: 10.0.0.1 }', 'allow takes networks'],
  ['  db: { postgresql: {} }', ':2:3: error: db: ip is required for a database'],
  ['', ':1:1: error: expected "services:"'],
  ['  {}\nservice: {}', ':3:1: error: unknown key "service"; did you mean "services"?'],
])('%j is refused with %j', (lines, message) => {
  expect(errorOf(`services:\n${lines}`)).toContain(message);
});

test('all errors are listed, and none shows a secret', () => {
  const text = errorOf(`services:
  a: { commands: 'run --password hunter2', usr: a }
  b: { evn: { DB_PASSWORD: hunter2 } }
  c: { chek: 'http://user:hunter2@localhost/' }`);
  expect(text.match(/error:/g)).toHaveLength(3);
  expect(text).not.toContain('hunter2');
});

test('the schema accepts a valid file, and no unknown or misplaced option', () => {
  const isValid = new Ajv2020({ strictTypes: false }).compile(stackSchema);
  expect(isValid(parse(example))).toBe(true);
  for (const entry of [{ unitz: 'a' }, { postgresql: {} }, { postgresql: {}, ip: '10.0.0.1', units: 'a' }])
    expect(isValid({ services: { entry } })).toBe(false);
});

const lines = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => `${line(index)}\n`).join('');

test('hundreds of jobs may share a template that extends another one', () => {
  const text = `services:
  first: &nightly { schedule: "03:00", commands: echo first }
  second: &report { <<: *nightly, run-timeout: 1h, commands: &commands [echo second] }
  third: { <<: [*report, *nightly], commands: *commands }
${lines(300, (index) => `  job${index}: { <<: *report, commands: echo ${index} }`)}`;
  const [, second, third, ...jobs] = readStack(text, 'stack.yaml').entries.map(({ definition }) => definition);
  expect(third).toEqual(second);
  expect(jobs).toEqual(Array.from({ length: 300 }, (_, index) => ({ ...second, commands: [`echo ${index}`] })));
});

test.for([
  ['bytes', (): string => `#${'x'.repeat(yamlLimits.bytes)}`, 'exceeds the limit of 1'],
  ['written values', (): string => `[${'a,'.repeat(yamlLimits.values)}`, 'exceeds the limit of 100000 values'],
  [
    'repeated values',
    (): string => `a0: &a0 x\n${lines(60, (n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`)}`,
    'aliases repeat',
  ],
  [
    'repeated text',
    (): string => `a: &a ${'x'.repeat(100_000)}\nb: [${'*a,'.repeat(200)}]`,
    'the text that aliases repeat',
  ],
  ['services', (): string => `services:\n${lines(servicesMax + 1, (n) => `  s${n}: {}`)}`, 'limit of 1000 services'],
  ['levels', (): string => 'services: &all { web: *all }', 'inside its own anchor'],
] as const)('a file with too many %s is refused', ([, text, message]) => {
  expect(errorOf(text())).toContain(message);
});
