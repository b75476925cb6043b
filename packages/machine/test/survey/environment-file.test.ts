/** What `service add` refuses in an environment file. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { environmentFileProblems } from '../../src/survey/environment-file.ts';

function problemsOf(text: string, mode: number, directoryMode = 0o755): Promise<readonly string[]> {
  // The user's own temporary directory may be private.
  const directory = mkdtempSync('/tmp/systole-environment-');
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'app.env');
  writeFileSync(file, `REGION=north\n${text}\n`);
  chmodSync(file, mode);
  chmodSync(directory, directoryMode);
  return environmentFileProblems(file);
}

test.for(['DB_PASSWORD=hunter2', 'REDISCLI_AUTH=hunter2', 'DATABASE_URL=postgres://app:hunter2@db/app'])(
  '%s must not be readable by every user',
  async (line) => {
    const problems = await problemsOf(line, 0o644);
    expect(problems).toEqual([expect.stringMatching(/^line 2 of .* chmod o-r /)]);
    expect(problems.join()).not.toContain('hunter2');
    expect([await problemsOf(line, 0o640), await problemsOf(line, 0o644, 0o700)]).toEqual([[], []]);
  },
);

test.for(['PORT=8080', 'DB_PASSWORD=', 'DB_PASSWORD_FILE=/etc/app/password'])('%s may be', async (line) => {
  expect(await problemsOf(line, 0o644)).toEqual([]);
});

test('a backslash that systemd would remove is refused, except in single quotes', async () => {
  expect(await problemsOf(String.raw`A=Xk9\$m`, 0o600)).toEqual([expect.stringContaining('has a backslash')]);
  expect(await problemsOf(String.raw`A='Xk9\$m'`, 0o600)).toEqual([]);
});
