/** The commands of `crm_resource` that need a running cluster. The differential test covers those that work on a file. */
import { importCib } from '@systole/cib';
import { beforeEach, describe, expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { startingCib } from './differential/cluster.ts';
import { VirtualContext } from './virtual-context.ts';

let context: VirtualContext;

beforeEach(() => {
  const imported = importCib(startingCib);
  if (!imported.ok) throw new Error(imported.error.message);
  context = new VirtualContext();
  context.cib = imported.value.cib;
});

function run(line: string): Promise<CommandOutput> {
  const [program = '', ...argv] = line.split(' ');
  return runAgentCommand({ program, instance: '', argv }, context);
}

const valueOf = async (resource: string, name: string): Promise<string> =>
  (await run(`crm_resource -r ${resource} --meta -g ${name}`)).out.join();

describe('--restart', () => {
  test.for(['-r ip -N beta', '-r dbs -N gamma', '-r idle', '-r ip -N nosuch'])(
    '%s is refused and changes nothing',
    async (options) => {
      expect(await run(`crm_resource --restart ${options}`)).toMatchObject({ code: 105 });
      expect(context.requests).toEqual([]);
    },
  );
});

describe('--cleanup', () => {
  const cleaned = (): readonly unknown[] =>
    context.requests.map((request) => 'resource' in request && request.resource);

  test.for([
    ['-r grp', ['fs', 'app']],
    ['-r app', ['fs', 'app']],
    ['-r app --force', ['app']],
    ['-r pings', ['ping']],
  ] as const)('%s cleans up %s', async ([options, expected]) => {
    expect(await run(`crm_resource --cleanup ${options}`)).toMatchObject({ code: 0 });
    expect(cleaned()).toEqual(expected);
  });

  test('is refused for an unknown node', async () => {
    expect(await run('crm_resource --cleanup -N nosuch')).toMatchObject({ code: 105 });
    expect(context.requests).toEqual([]);
  });
});

describe('a meta attribute', () => {
  test('of a group also changes the members that have their own value', async () => {
    await run('crm_resource -r grp --meta -p target-role -v Stopped');
    expect([await valueOf('fs', 'target-role'), await valueOf('app', 'target-role')]).toEqual(['Stopped', 'Stopped']);
  });

  test('of a cloned primitive goes to the clone', async () => {
    await run('crm_resource -r ping --meta -p clone-max -v 2');
    expect(await valueOf('pings', 'clone-max')).toBe('2');
  });
});

test('a parameter that is in two sets must be addressed by its set', async () => {
  expect(await run('crm_resource -r web -p fake -v new')).toMatchObject({ code: 109 });
  expect(await run('crm_resource -r web -p fake -v new --set-name web-other')).toMatchObject({ code: 0 });
  expect((await run('crm_resource -r web -g fake')).out).toEqual(['new']);
});

test('deleting a value of an orphaned resource succeeds without a change, but setting one fails', async () => {
  expect(await run('crm_resource -r copy --delete -t primitive --force')).toMatchObject({ code: 0 });
  const { cib } = context;
  expect(await run('crm_resource -r copy -d passwd')).toMatchObject({ code: 0 });
  expect(await run('crm_resource -r copy -p passwd -v 1')).toMatchObject({ code: 105 });
  expect(context.cib).toBe(cib);
});

test('crm_standby without --lifetime reads and deletes the transient attribute too', async () => {
  await run('crm_standby -N beta -l reboot -v on');
  expect((await run('crm_standby -N beta -G -q')).out).toEqual(['on']);
  await run('crm_standby -N beta -D');
  expect((await run('crm_standby -N beta -G -q')).out).toEqual(['off']);
});

test('crm_attribute increments transient attributes, and changes them by pattern', async () => {
  await run('crm_attribute -N ALPHA -l reboot -P ^fail-count -v value+=2');
  expect((await run('crm_failcount -N alpha -r ip -G -q')).out).toEqual(['7']);
  expect(await run('crm_attribute -N alpha -l reboot -P (a+)+$ -G')).toMatchObject({ code: 64 });
});

test('--recursive applies --set-name only to the named resource', async () => {
  expect(await run('crm_resource -r ip --meta -p priority -v 3 --recursive --set-name own')).toMatchObject({ code: 0 });
  expect([await valueOf('ip', 'priority'), await valueOf('web', 'priority')]).toEqual(['3', '3']);
});
