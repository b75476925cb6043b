/** The rules that the planner applies to every command: concurrent changes, nodes that are down, and questions. */
import type { ServiceSurveyRequest } from '@systole/api';
import type { Cib } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { inject } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { readChange, readNewService } from '../../../cli/src/commands/service/request.ts';
import { cluster, edited, fence, present } from '../../../status/test/resilience-support.ts';
import { seenIn } from '../../src/definition/concurrent-edit.ts';
import type { Definition } from '../../src/definition/options.ts';
import { type ServiceCommand, turnKindOf } from '../../src/planning/command.ts';
import type { RouteCall } from '../../src/planning/planner.ts';
import { added, service } from '../definition/support.ts';
import { plannedAll, planOf } from './support.ts';

const empty = cluster([fence]);
const having = (line: string, cib = empty): Cib =>
  settled({ ...cib, configuration: added(service(line), cib.configuration).configuration }, present);
const shop = (options: string): Cib => having(`shop --command run --no-data ${options}`);
const add = (line: string): ServiceCommand => readNewService(line.split(' '));
const set = (line: string): ServiceCommand => readChange(line.split(' '));
const match = (name: string, definition: Definition) =>
  ({ verb: 'match', name, definition, commandLine: 'apply' }) as const;
const remove = { verb: 'remove', name: 'shop', commandLine: 'service remove shop' } as const;

describe('a change that was made after the author last looked', () => {
  const before = shop('--env KEY=first --check true');
  const seen = seenIn(before.configuration, 'shop');
  const command = { ...match('shop', { ...seen.definition, env: { KEY: 'mine' } }), seen };

  test.for([
    ['the variable KEY', '--env KEY=theirs --check true'],
    ['check', '--env KEY=first --check false'],
  ] as const)('is neither reverted nor removed with the service: %s', ([option, options]) => {
    for (const one of [command, { ...remove, seen }])
      expect(plannedAll(shop(options), [one])).toMatchObject([
        { refusal: { code: 'conflict', message: expect.stringContaining(`has changed ${option} of shop`) } },
      ]);
    expect(planOf(before, { ...remove, seen }).action).toBe('removed');
  });

  test('is kept if the command names other options', () => {
    const { differences } = planOf(shop('--env KEY=first --check false'), { ...set('shop --env KEY=mine'), seen });
    expect(differences.map(({ option }) => option)).toEqual(['env']);
  });

  test('may be the removal or the addition of the service', () => {
    expect(() => planOf(empty, command)).toThrow('has removed shop');
    expect(() => planOf(before, { ...command, seen: {} })).toThrow('has added shop');
  });
});

test.for([
  [{ commands: ['pay'], schedule: 'daily' }, 'without "user", pay would run as root'],
  [{ commands: ['pay'], user: 'clerk' }, 'without "schedule", pay would start immediately'],
] as const)('a definition that omits a protective option is refused: %j', ([definition, refusal]) => {
  const cib = having('pay --command pay --user clerk --schedule daily --no-data');
  expect(() => planOf(cib, match('pay', definition))).toThrow(refusal);
  expect(planOf(cib, match('pay', { units: ['pay.service'], schedule: 'daily' })).action).toBe('changed');
});

describe('while a node is down', () => {
  const injected = inject(shop('--check true'), { nodesDown: ['n3'] }, present.now);
  const cib = settled(injected.ok ? injected.value : expect.unreachable(), present);

  test.for([
    set('shop --ip 10.0.0.100'),
    set('shop --command other'),
    add('web --unit web --stateless'),
    add('queue --command queue --no-data'),
  ])('$commandLine does not wait for it', (command) => {
    const { work, messages } = planOf(cib, command);
    expect(JSON.stringify(work)).toContain('"name":"systole-unchecked","value":"n3"');
    expect(messages).toContainEqual({ text: 'warning: n3 is offline, and will be checked when it returns' });
  });

  describe.for([add('wiki --unit wiki --no-data'), set('shop --unit shop')])('$commandLine', (command) => {
    test('does not wait if a node has seen it leave without using the unit', () => {
      const { work } = planOf(cib, command, { absentUsers: { n2: { n3: false } } });
      expect(JSON.stringify(work)).toContain('"name":"systole-unchecked","value":"n3"');
    });

    test('is refused if any node has seen it use the unit', () => {
      const absentUsers = { n1: { n3: false }, n2: { n3: true } };
      expect(() => planOf(cib, command, { absentUsers })).toThrow('the unit was enabled, running or referenced');
    });
  });

  test('a service that cannot run there gets no warning', () => {
    const { work, messages } = planOf(cib, add('queue --command queue --local-data --data-from n1'));
    expect(work).toBeDefined();
    expect(JSON.stringify(messages)).not.toContain('n3 is offline');
  });

  test.for([
    [add('wiki --unit wiki --no-data'), 'may start a second copy of wiki.service at boot'],
    [set('shop --unit shop'), 'may start a second copy of shop.service at boot'],
    [add('queue --command queue --local-data'), 'may have the data'],
    [add('queue --command queue --local-data --data-from n3'), 'has the data'],
  ] as const)('a change is refused if that node is a risk: $0.commandLine', ([command, risk]) => {
    expect(() => planOf(cib, command)).toThrow(`n3 cannot be checked: it is offline, and ${risk}`);
    expect(planOf(cib, { ...command, isForced: true }).work).toBeDefined();
  });
});

test('a dry run previews the plan that the command would execute', () => {
  const [cib, command] = [shop('--env KEY=first'), set('shop --env KEY=second')];
  const [preview, plan] = [planOf(cib, { ...command, isDryRun: true }), planOf(cib, command)];
  expect(preview.work).toEqual(plan.work);
  expect(preview.steps).toMatchObject([{ resource: 'shop-server', disturbs: true }]);
});

test('a command that changes nothing inspects no node, and waits for no turn', () => {
  const [cib, surveys] = [shop('--check true'), []];
  const command = match('shop', seenIn(cib.configuration, 'shop').definition ?? {});
  expect(planOf(cib, command, { surveys })).toMatchObject({
    action: 'unchanged',
    preview: { facts: { changed: false } },
  });
  expect(surveys).toEqual([]);
  expect(turnKindOf(command, cib.configuration)).toBeUndefined();
  expect(turnKindOf(set('shop --check false'), cib.configuration)).toBe('service-set');
});

test('the plan of a removal has its questions, if the author can answer them', () => {
  const cib = settled(
    edited(shop('--check true'), [
      'configure primitive cache ocf:heartbeat:Dummy',
      'configure colocation near inf: cache shop',
    ]),
    present,
  );
  expect(planOf(cib, remove).confirmations).toBeUndefined();
  expect(planOf(cib, { ...remove, mayAsk: true, isForced: true }).confirmations).toBeUndefined();
  expect(planOf(cib, { ...remove, mayAsk: true }).confirmations).toEqual([
    'Stop and delete shop, shop-server?',
    expect.stringMatching(/^This would also:\n {2}stop cache.*\nContinue\?$/),
  ]);
});

test('the commands of a stack inspect the nodes together, and each program once', () => {
  const commands = Array.from({ length: 12 }, (_, index) => add(`job${index} --command job${index} --no-data`));
  const [surveys, rounds]: [ServiceSurveyRequest[], (readonly RouteCall[])[]] = [[], []];
  const results = plannedAll(empty, [...commands, remove], { surveys, rounds });
  expect(results).toMatchObject([
    ...commands.map(({ name }) => ({ plan: { preview: { facts: { service: name } } } })),
    { refusal: { code: 'notFound' } },
  ]);
  expect(surveys.map(({ name }) => name)).toEqual(commands.map(({ name }) => name));
  expect(rounds[0]).toHaveLength(8);
  expect(rounds[1]).toEqual([{ name: 'request', args: ['listDevices', { target: 'n1' }] }]);
});

test('a member of the previous release would not know the last step, so a mixed cluster gets none', () => {
  const work = (isUpgraded: boolean) => planOf(shop('--check true'), set('shop --check false'), { isUpgraded }).work;
  expect(work(true)).toHaveProperty('claim.input.expected.definition', { check: 'false' });
  expect(work(false)).not.toHaveProperty('claim.input.expected');
});
