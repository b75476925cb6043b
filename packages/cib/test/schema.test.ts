import { describe, expect, expectTypeOf, test } from 'vitest';
import { emptyCib, type Cib } from '../src/index.ts';
import { checkChangedCib, checkCib } from '../src/schema/check.ts';
import type { cib as cibSchema } from '../src/schema/cib.ts';
import type { Described } from '../src/schema/values.ts';

const configured = (part: object): unknown => ({
  ...emptyCib,
  configuration: { ...emptyCib.configuration, ...part },
});
const primitive = (id: string, more: object = {}) => ({
  kind: 'primitive',
  id,
  agent: { class: 'ocf', provider: 'heartbeat', type: 'IPaddr2' },
  meta: [],
  parameters: [],
  operations: { list: [] },
  utilization: [],
  ...more,
});
const problems = (value: unknown) => {
  const result = checkCib(value);
  return result.ok ? [] : result.error.map(({ path, message }) => `${path}: ${message}`);
};

describe('the schema of the CIB', () => {
  test('describes the model, field by field', () => {
    expectTypeOf<Described<typeof cibSchema>>().toExtend<Cib>();
    expectTypeOf<Cib>().toExtend<Described<typeof cibSchema>>();
  });

  test('accepts the CIB of a new cluster and one with resources', () => {
    expect(problems(emptyCib)).toEqual([]);
    expect(problems(configured({ resources: [primitive('vip')] }))).toEqual([]);
  });

  test.for<[string, unknown, string]>([
    [
      'a field that does not exist',
      { ...emptyCib, extra: 1 },
      'the document: must NOT have additional properties: extra',
    ],
    [
      'a word that is not one of the choices',
      configured({ constraints: [{ kind: 'location', id: 'l', resource: 'vip', rules: [], role: 'Master' }] }),
      'configuration.constraints[l].role: must be equal to one of the allowed values: Stopped, Started, Promoted, Unpromoted',
    ],
    [
      'an id that is taken',
      configured({ resources: [primitive('vip'), primitive('vip')] }),
      'configuration.resources[vip]: the id "vip" is already used by resources[vip]; ids must be unique',
    ],
    [
      'a constraint on a resource that is not there',
      configured({ constraints: [{ kind: 'order', id: 'o', first: 'a', then: 'b' }], resources: [primitive('a')] }),
      'configuration.constraints[o]: there is no resource, template or tag "b"',
    ],
    [
      'a primitive without agent or template',
      configured({ resources: [primitive('x', { agent: undefined })] }),
      'configuration.resources[x]: a primitive needs either an agent or a template, but not both',
    ],
  ])('rejects %s and reports the location', ([, value, message]) => {
    expect(problems(JSON.parse(JSON.stringify(value)))).toContain(message);
  });

  test('rejects a value that is not a document', () => {
    for (const value of [null, 'x', 7, []]) expect(checkCib(value).ok).toBe(false);
  });
});

describe('a change to a CIB that contains unknown fields from a later release', () => {
  const before = configured({ resources: [primitive('vip', { later: 1 }), primitive('web')] }) as Cib;
  const after = (part: object): readonly string[] => {
    const result = checkChangedCib(before, {
      ...before,
      configuration: { ...before.configuration, ...part },
    });
    return result.ok ? [] : result.error.map(({ path, message }) => `${path}: ${message}`);
  };

  test('is accepted if it does not touch them', () => {
    expect(problems(before)).not.toEqual([]);
    expect(after({ tags: [{ id: 't', members: ['vip'] }] })).toEqual([]);
    expect(after({ resources: before.configuration.resources.toReversed() })).toEqual([]);
  });

  test('is rejected for its own problems', () => {
    expect(after({ tags: [{ id: 't', members: ['vip'], more: 1 }] })).toEqual([
      'configuration.tags[t]: must NOT have additional properties: more',
    ]);
    expect(after({ resources: [...before.configuration.resources, primitive('web')] })).toEqual([
      'configuration.resources[web]: the id "web" is already used by resources[web]; ids must be unique',
    ]);
  });

  test('is rejected with the missing field if it adds a clone without a member', () => {
    const clone = { kind: 'clone', id: 'webs', meta: [], parameters: [] };
    expect(after({ resources: [...before.configuration.resources, clone] }).join()).toMatch(/resources\[webs].*member/);
  });
});

test('a 33rd member is rejected, but a cluster that already has more, or has remote nodes, can be changed', () => {
  const node = (id: string, more: object = {}) => ({ id, name: id, attributes: [], utilization: [], ...more });
  const nodes = (count: number, more: readonly object[] = []): Cib =>
    configured({ nodes: [...Array.from({ length: count }, (_, index) => node(`n${index + 1}`)), ...more] }) as Cib;
  const result = checkChangedCib(nodes(32), nodes(33));
  expect(result).toEqual({
    ok: false,
    error: [
      {
        path: 'configuration.nodes[n33]',
        message: 'a cluster has at most 32 nodes; this change would make 33',
        advice: 'add further machines as remote nodes',
      },
    ],
  });
  expect(checkChangedCib(nodes(32), nodes(32, [node('r1', { type: 'remote' })])).ok).toBe(true);
  expect(checkChangedCib(nodes(34), nodes(33)).ok).toBe(true);
});
