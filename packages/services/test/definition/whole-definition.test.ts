/** A definition as a file or the API has it: its validation, its schema, and how a service is made to match it. */
import { type Configuration, fastFailoverMinMs } from '@systole/cib';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { fastWiki } from '../../../../test/support/fast-failover.ts';
import { configured } from '../../../cli/test/support.ts';
import { withChangedService } from '../../src/definition/apply.ts';
import { manualEdits } from '../../src/definition/manual-edits.ts';
import { type Definition, serviceOptions } from '../../src/definition/options.ts';
import { programsOf } from '../../src/definition/programs.ts';
import { newRequest, wholeRequest } from '../../src/definition/request.ts';
import { definitionSchema } from '../../src/definition/schema.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { parseDefinition } from '../../src/definition/validation.ts';
import { serviceNamed } from '../../src/parts.ts';
import { added, change, loaded, service, surveyed } from './support.ts';

describe('the validation', () => {
  const matchesSchema = new Ajv2020().compile(definitionSchema);

  test('normalizes what the schema allows', () => {
    const written = {
      units: 'nginx',
      commands: ['a'],
      'start-order': 'command unit',
      'stop-timeout': 120,
      env: { PORT: 80 },
      forking: false,
    };
    expect(matchesSchema({ ...written, 'start-order': ['command', 'unit'] })).toBe(true);
    const { definition, problems } = parseDefinition(written);
    expect(problems).toEqual([]);
    expect(definition).toEqual({
      units: ['nginx.service'],
      commands: ['a'],
      'start-order': ['command', 'unit'],
      'stop-timeout': '2min',
      env: { PORT: '80' },
    });
    expect(programsOf(definition).map(({ value }) => value)).toEqual(['a', 'nginx.service']);
    expect(matchesSchema(definition)).toBe(true);
    expect([{ unit: 'a' }, { engine: 'lxc' }, { stateless: 'yes' }].some((one) => matchesSchema(one))).toBe(false);
  });

  test.for([
    [{ unit: 'a' }, { option: 'unit', nearest: 'units' }],
    [
      { units: 'a', chek: 'true' },
      { option: 'chek', nearest: 'check' },
    ],
    [
      { units: 'a', ip: ['10.0.0.1', '10.0.1'] },
      { option: 'ip', item: 1 },
    ],
    [
      { units: 'a', check: ['a', 'b'] },
      { option: 'check', cause: 'takes one value, not a list' },
    ],
    [
      { units: 'a', user: 'u' },
      { option: 'user', cause: 'requires commands' },
    ],
    [
      { units: 'a', stateless: 'yes' },
      { option: 'stateless', cause: 'expected true or false' },
    ],
    [
      { commands: 'a', directory: 'srv' },
      { option: 'directory', cause: 'expected an absolute path, not "srv"' },
    ],
    [
      { commands: 'a', env: { A: null } },
      { option: 'env', item: 'A' },
    ],
    [{ ip: '10.0.0.1' }, { option: undefined, cause: 'specify units, commands, compose or database' }],
    [null, { option: undefined }],
  ] as const)('reports %j', ([value, problem]) => expect(parseDefinition(value).problems).toMatchObject([problem]));

  test('has the limit of the policy engine', () =>
    expect(serviceOptions['fast-failover'].minimumMs).toBe(fastFailoverMinMs));
});

describe('a whole definition', () => {
  const request = (before: Configuration, definition: Definition, name = 'web') =>
    wholeRequest(name, loaded(before, name), definition);
  function apply(before: Configuration, definition: Definition): Configuration {
    const whole = request(before, definition);
    return withChangedService(before, whole, surveyed(whole));
  }
  const editsOf = (one: Configuration) => manualEdits(one, serviceNamed(one, 'web'), loaded(one, 'web'));
  const file = { commands: ['a'], ip: ['10.0.0.100'], user: 'u', env: { KEY: 'hunter2' } };
  const { configuration } = added(newRequest('web', file));

  test('leaves a manual edit, which "service set" replaces', () => {
    const before = configured('set web-server.user v\nset web-ip.ip 10.0.0.101', configuration);
    expect(apply(before, file)).toBe(before);
    expect(editsOf(before)).toEqual(['--ip: 10.0.0.100 → 10.0.0.101', '--user: u → v']);
    const reset = change(before, 'web --user u --ip 10.0.0.100');
    expect(withChangedService(before, reset, surveyed(reset))).toEqual(configuration);
    expect(editsOf(apply(before, definitionOf(before, 'web')))).toEqual([]);
  });

  test('keeps a secret that is masked, and never stores a mask', () => {
    expect(definitionOf(apply(configuration, { ...file, env: { KEY: '******', A: '1' } }), 'web').env).toEqual({
      KEY: 'hunter2',
      A: '1',
    });
    expect(() => apply(configuration, { ...file, env: { OTHER: '******' } })).toThrow(
      '--env OTHER of web has the mask',
    );
    expect(() => newRequest('web', { ...file, check: 'http://u:******@localhost/' })).toThrow(
      '--check of web has the mask',
    );
  });

  test('gives up neither local data nor a volume by omission', () => {
    const local = added(service('web --unit a --local-data --data-from n1')).configuration;
    expect(apply(local, { units: ['a.service'] })).toBe(local);
    expect(request(local, { units: ['a.service'], data: ['/srv'], disk: ['/dev/vdb'] }).storage?.directories).toEqual([
      '/srv',
    ]);
    const wiki = configured(fastWiki.replace('name=wiki', 'name=wiki directories=/srv'));
    const { data: _data, disk: _disk, ...rest } = definitionOf(wiki, 'wiki');
    expect(() => request(wiki, rest, 'wiki')).toThrow('to stop replicating');
  });

  test('is not confused by a stored definition that someone has damaged', () => {
    const damaged = edit(configuration, "units=other 'user future=1");
    expect(definitionOf(damaged, 'web')).toEqual(file);
    expect(editsOf(apply(damaged, file))).toEqual([]);
  });
});

const edit = (configuration: Configuration, text: string): Configuration =>
  configured(`set web.systole-definition "${text}"`, configuration);
