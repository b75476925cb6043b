/** What a file may omit without `--prune`. */
import { emptyConfiguration } from '@systole/cib';
import { expect, test } from 'vitest';
import { omittedServices } from '../src/draft/prune.ts';
import { Session } from '../src/session.ts';

const web = 'primitive web Dummy\n';
const device = (id: string): string => `primitive ${id} stonith:fence_ipmilan\n`;

function load(file: string): void {
  const session = new Session(emptyConfiguration, { readFile: () => file });
  session.run(`${web}${device('old')}location here web 100: n1`, 'test');
  session.run('load replace f', 'test');
}

test('a file may omit a constraint, and replace a fence device', () => {
  expect(() => load(web + device('new'))).not.toThrow();
});

test('a file may not omit a service that the same session has added', () => {
  expect(() => load(device('old'))).toThrow('the file omits web;');
});

test('the last fence device counts as a service', () => {
  const session = new Session(emptyConfiguration, { readFile: () => '' });
  session.run(device('old'), 'test');
  expect(omittedServices(session.draft.finish(), emptyConfiguration)).toEqual(['old']);
});
