/** Tests how license notices are collected. test/netns/licenses.test.ts checks the archives. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { licenseExpression, notice, packageNotice } from '../../packaging/licenses.ts';

function directoryWith(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'systole-licenses-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

test('software without a license file or a declared license is not distributed', () => {
  expect(() => notice('Node.js', 'MIT', directoryWith({ NOTICE: 'credits' }))).toThrow(/Node\.js.*no license file/u);
  expect(() => packageNotice(directoryWith({ 'package.json': '{"name":"a"}' }))).toThrow('declares no license');
});

test('a notice includes the attributions', () => {
  const directory = directoryWith({ 'LICENSE.md': 'terms', NOTICE: 'credits', README: 'usage' });
  expect(notice('a', 'MIT', directory)).toBe('\n---- a [MIT]\n\nterms\n\ncredits\n');
});

test('the license expression names each license once, and keeps alternatives together', () => {
  const notices = '---- a [MIT]\n---- b [MIT AND ISC]\n---- c [MIT OR Zlib]\n';
  expect(licenseExpression(notices)).toBe('(MIT OR Zlib) AND ISC AND MIT');
});
