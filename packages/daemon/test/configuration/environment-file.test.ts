import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readConfiguration } from '../../src/configuration/configuration.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-environment-'));
afterAll(() => rmSync(directory, { recursive: true }));

const settings = 'cluster: demo\nnode: n1\nlinks: [{ address: 10.0.0.1, multicast: 239.255.1.1 }]\n';
const read = (name: string) => readConfiguration(`${settings}environment_file: ${name}\n`, join(directory, 'n1.yaml'));

test('the environment file is found next to the settings file', () => {
  writeFileSync(join(directory, 'good'), 'https_proxy=http://proxy:3128\n');
  expect(read('good')).toMatchObject({ ok: true, value: { environment: { https_proxy: 'http://proxy:3128' } } });
});

test('an invalid line is identified by its number and never quoted', () => {
  writeFileSync(join(directory, 'bad'), 'A=1\nAWS_SECRET hunter2\n');
  const result = read('bad');
  expect(result).toEqual({ ok: false, error: [expect.stringContaining(`${join(directory, 'bad')}:2`)] });
  expect(JSON.stringify(result)).not.toContain('hunter2');
});

test.for(['latin1', 'utf16le'] as const)('a value in %s is refused instead of being changed', (encoding) => {
  writeFileSync(join(directory, encoding), 'PASSWORD=grün\n', encoding);
  expect(read(encoding)).toEqual({ ok: false, error: [expect.stringMatching(/is not UTF-8 \(.*:1\)/)] });
});

test('a comment may have any encoding, and a # after a value is part of it', () => {
  writeFileSync(join(directory, 'comments'), '# Zürich\nREGION=eu # main\nA="b # c"\n', 'latin1');
  expect(read('comments')).toMatchObject({
    value: { environment: { REGION: 'eu # main' }, warnings: [] },
  });
});

test('a missing environment file is an error', () => {
  expect(read('absent')).toEqual({ ok: false, error: [expect.stringMatching(/:4: environment_file cannot be read/)] });
});
