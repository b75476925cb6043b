/** A whole definition that has waited for its turn. The daemon is a fake whose configuration changes during the wait. */
import type { Configuration } from '@systole/cib';
import { seenIn } from '@systole/services/definition/concurrent-edit';
import { expect, test, vi } from 'vitest';
import { added, service } from '../../../../services/test/definition/support.ts';
import { cluster, factsOf, fence } from '../../../../status/test/resilience-support.ts';
import { expectedMatch, matchDefinition } from '../../../src/commands/service/match.ts';
import { Context } from '../../../src/shell/context.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { quietTerminal } from '../../support.ts';

const empty = cluster([fence]);
const shop = (options: string): Configuration =>
  added(service(`shop --command run --no-data ${options}`), empty.configuration).configuration;
const before = shop('--env KEY=first --check true');
const wanted = { ...seenIn(before, 'shop').definition, env: { KEY: 'mine' } };

function contextWith(first: Configuration, later: Configuration): Context {
  let cib = { ...empty, header: { ...empty.header, hasQuorum: true }, configuration: first };
  const client = {
    cib: () => cib,
    status: () => {
      cib = { ...cib, configuration: later };
      return { ...factsOf(cib).report, quorate: true, cibVersion: '0.0.0', transition: { state: 'idle' } };
    },
    getNetwork: () => ({}),
  };
  const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
  vi.spyOn(context, 'client', 'get').mockReturnValue(client as unknown as Context['client']);
  return context;
}

test.for([
  ['the variable KEY', '--env KEY=theirs --check true'],
  ['check', '--env KEY=first --check false'],
] as const)('it does not revert a change of %s that was made while it waited', async ([option, options]) => {
  await expect(matchDefinition(contextWith(before, shop(options)), 'shop', wanted, 'apply')).rejects.toMatchObject({
    code: 'conflict',
    message: expect.stringContaining(`has changed ${option} of shop`),
  });
});

test('it neither adds a service that was removed since the preview, nor replaces one that was added', async () => {
  const [removed, created] = [contextWith(empty.configuration, empty.configuration), contextWith(before, before)];
  await expect(matchDefinition(removed, 'shop', wanted, 'apply', seenIn(before, 'shop'))).rejects.toThrow('removed');
  await expect(matchDefinition(created, 'shop', wanted, 'apply', {})).rejects.toThrow('has added shop');
});

test.for([
  [{ commands: ['pay'], schedule: 'daily' }, 'without "user", pay would run as root'],
  [{ commands: ['pay'], user: 'clerk' }, 'without "schedule", pay would start immediately'],
] as const)('a definition that omits a protective option is refused: %j', ([definition, refusal]) => {
  const { configuration } = added(service('pay --command pay --user clerk --schedule daily --no-data'));
  expect(() => expectedMatch(configuration, 'pay', definition)).toThrow(refusal);
  expect(expectedMatch(configuration, 'pay', { units: ['pay.service'], schedule: 'daily' }).action).toBe('changed');
});
