import { expect, test } from 'vitest';
import { formFields } from '../../services/src/definition/form.ts';
import { applyingOptions, type Choices, fieldErrors, inConsoleTerms, kindOf } from '../page/model/service-form.ts';

const keysFor = (choices: Partial<Choices>): readonly string[] =>
  applyingOptions(formFields, { kind: 'program', data: '', texts: {}, ...choices }).map(({ key }) => key);

test.for<readonly [Partial<Choices>, shown: string, hidden: string]>([
  [{}, 'commands units ip check stateless', 'schedule database standby compose env disk data'],
  [{ texts: { commands: 'run' }, data: 'data' }, 'env user data disk strict', 'no-data local-data'],
  [{ data: 'no-data', texts: { backup: 'typed before' } }, 'no-data', 'backup backup-keep backup-path'],
  [{ data: 'local-data' }, 'backup', 'backup-keep backup-path'],
  [{ data: 'local-data', texts: { backup: '/mnt' } }, 'backup backup-keep backup-path', 'disk'],
  [{ kind: 'database', texts: { database: 'redis', backup: '/mnt' } }, 'backup backup-keep', 'backup-path'],
  [{ kind: 'job' }, 'commands schedule run-timeout with', 'ip check stateless'],
  [{ kind: 'compose', texts: { commands: 'typed before' } }, 'compose engine', 'commands env'],
  [{ kind: 'database', texts: { database: 'postgresql' } }, 'ip standby allow strict', 'units server-config'],
  [{ kind: 'database', texts: { database: 'redis' }, data: 'no-data' }, 'server-config', 'allow cluster no-data'],
])('the form shows only what applies to %j', ([choices, shown, hidden]) => {
  const keys = keysFor(choices);
  expect(keys).toEqual(expect.arrayContaining(shown.split(' ')));
  expect(keys.filter((key) => hidden.split(' ').includes(key))).toEqual([]);
});

test('the kind of an existing service follows from its options', () => {
  const kinds = [{ units: 'a' }, { commands: 'a', schedule: 'daily' }, { database: 'redis' }].map(kindOf);
  expect(kinds).toEqual(['program', 'job', 'database']);
});

test('a refusal belongs to the field that it names', () => {
  const problems = ['n1 is in maintenance', { option: 'schedule', cause: 'is a cron schedule' }];
  expect([...fieldErrors({ message: 'it is in use', details: { option: 'ip', problems } })]).toEqual([
    ['schedule', 'is a cron schedule'],
    ['ip', 'it is in use'],
  ]);
});

test('a message names buttons and fields instead of options, except in a command', () => {
  expect(inConsoleTerms('Specify --nic, or use --force; or run: systole service set a --no-data', formFields)).toBe(
    'Specify “Network interface”, or select “Continue anyway”; or run: systole service set a --no-data',
  );
});
