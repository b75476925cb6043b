import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { needNoLostChange, settingsOf, withEdits } from '../../src/definition/concurrent-edit.ts';
import { equivalentCommand } from '../../src/definition/equivalents.ts';
import type { Definition } from '../../src/definition/options.ts';

const base = { commands: ['run'], check: 'true', env: { KEY: 'first', PORT: '80' } };
const shown = { ...base, env: { KEY: '******', PORT: '80' } };

test('an edit keeps the options and variables that someone else has changed', () => {
  const live = { ...base, user: 'shop', env: { KEY: 'second', PORT: '80', LOG_LEVEL: 'debug' } };
  expect(withEdits(live, base, { commands: ['run'], env: { KEY: '******' } })).toEqual({
    commands: ['run'],
    user: 'shop',
    env: { KEY: '******', LOG_LEVEL: 'debug' },
  });
});

test('two changes of one option or one secret conflict', () => {
  expect(() => withEdits({ ...base, check: 'a' }, base, { ...shown, check: 'b' })).toThrow('has changed check');
  const withKey = (KEY: string) => ({ ...base, env: { KEY, PORT: '80' } });
  expect(() => withEdits(withKey('second'), base, withKey('third'))).toThrow('has changed the variable KEY');
});

test('the equivalent command has the programs in their start order, and no secret', () => {
  const definition = {
    units: ['nginx.service'],
    commands: ['run it'],
    'start-order': ['command', 'unit'],
    'no-data': true,
    env: { KEY: 'Zebra' },
  } as const;
  expect(equivalentCommand(emptyCib.configuration, 'web', definition)).toBe(
    "service add web --command 'run it' --unit nginx.service --no-data --env 'KEY=******'",
  );
});

const changing = (seen: Definition | undefined, live: Definition | undefined, wanted: Definition): void =>
  needNoLostChange('web', seen && settingsOf(seen), live && settingsOf(live), settingsOf(wanted));

test('a whole definition reverts neither a later change, nor an addition or a removal', () => {
  expect(() => changing(base, { ...base, user: 'shop' }, base)).toThrow('has changed user of web');
  expect(() => changing(undefined, { ...base, user: 'shop' }, base)).toThrow('has added web');
  expect(() => changing(base, undefined, base)).toThrow('has removed web');
  expect(() => changing(undefined, base, base)).not.toThrow();
  expect(() => changing(undefined, undefined, base)).not.toThrow();
});

test('a command that has waited replaces no value that was set meanwhile, but may change others', () => {
  const first = { check: 'a', env: { A: '1', B: '1' } };
  const live = { ...first, env: { A: '2', B: '1' } };
  const change = (wanted: object) => () => changing(first, live, { ...live, ...wanted });
  expect(change({ env: { A: '3', B: '1' } })).toThrow('has changed the variable A of web');
  expect(change({ check: 'b', env: { A: '2', B: '3' } })).not.toThrow();
  expect(() => changing(first, { ...first, check: 'b' }, { ...first, check: 'c' })).toThrow('check');
});

test('an overwrite wins a conflict, and keeps the variables that only someone else has changed', () => {
  const live = { ...base, env: { KEY: 'first', PORT: '81', LOG_LEVEL: 'debug' } };
  const { env } = withEdits(live, base, { ...shown, env: { ...shown.env, PORT: '82' } }, true);
  expect(env).toEqual({ KEY: '******', PORT: '82', LOG_LEVEL: 'debug' });
});
