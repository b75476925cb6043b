/** Checks that NOTICE and the third-party license notices ship in every archive. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { run } from '../lab/command.ts';
import { buildDebianPackage, buildRpm } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const bundled = ['systole', 'pino', 'string-width', 'preact', '@dagrejs/graphlib', '@fontsource-variable/inter'];
const native = ['Node.js', 'koffi', 'node-addon-api'];
const slow = { timeoutMs: 120_000 };

describe('the license notices', skipIf(notHere), () => {
  let work = '';
  beforeEach(() => {
    work = mkdtempSync(join(tmpdir(), 'systole-licenses-'));
  });
  afterEach(() => rmSync(work, { recursive: true }));

  /** The software that has a notice in a directory of the unpacked archive. */
  function noticesIn(directory: string): readonly string[] {
    expect(readFileSync(join(work, directory, 'NOTICE'), 'utf8')).toBe(readFileSync(join(root, 'NOTICE'), 'utf8'));
    const text = readFileSync(join(work, directory, 'LICENSES'), 'utf8');
    expect(text).toContain('SIL OPEN FONT LICENSE');
    return text.match(/(?<=^---- )\S+/gmu) ?? [];
  }

  test('are in the Debian package', async () => {
    await run(['dpkg-deb', '--extract', await buildDebianPackage(), work], slow);
    expect(noticesIn('usr/share/doc/systole')).toEqual(expect.arrayContaining([...bundled, ...native]));
  });

  test('are installed from the RPM even without documentation', skipIf(needs('/usr/bin/rpmbuild').unmet), async () => {
    const file = await buildRpm();
    const rpm = (...words: readonly string[]): Promise<string> => run(['rpm', '--root', work, ...words, file], slow);
    await rpm('--install', '--nodeps', '--noscripts', '--excludedocs');
    expect(noticesIn('usr/share/licenses/systole')).toEqual(expect.arrayContaining([...bundled, ...native]));
    expect(await rpm('-qp', '--licensefiles')).toContain('/usr/share/licenses/systole/LICENSES');
    expect(await rpm('-qp', '--queryformat', '%{LICENSE}')).toMatch(/Apache-2\.0 .* MIT .* OFL-1\.1/u);
  });

  test('are in the npm archive', async () => {
    // Packs a copy without scripts, because `prepare` would rebuild dist/ while other tests use it.
    const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as object;
    writeFileSync(join(work, 'package.json'), JSON.stringify({ ...manifest, scripts: {} }));
    cpSync(join(root, 'dist'), join(work, 'dist'), {
      recursive: true,
      filter: (path) => !/^package-|\.(?:deb|rpm)$/u.test(basename(path)),
    });
    await run(['sh', '-ec', 'cd "$0"; tar -xf "$(npm pack --silent)"', work], slow);
    expect(noticesIn('package/dist')).toEqual(expect.arrayContaining(bundled));
  });
});
