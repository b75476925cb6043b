/** The manual converts to man pages. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { manPages } from '../../packaging/man-pages.ts';
import { needs, skipIf } from '../support/needs.ts';

test('man formats every page without warnings or leftover Markdown', skipIf(needs('/usr/bin/man').unmet), () => {
  const pages = manPages('1.2.3');
  expect([...pages.keys()]).toEqual(
    expect.arrayContaining(['man8/systole.8', 'man8/systoled.8', 'man5/systole.yaml.5']),
  );
  for (const [path, input] of pages) {
    const env = { PATH: '/usr/bin:/bin', LC_ALL: 'C.UTF-8', MANWIDTH: '100' };
    const { stdout, stderr } = spawnSync('/usr/bin/man', ['--warnings', '--local-file', '-'], {
      input,
      env,
      encoding: 'utf8',
    });
    expect(stderr, path).toBe('');
    expect(stdout, path).toMatch(/^NAME\n +systole[\s\S]+^DESCRIPTION$[\s\S]+^SEE ALSO$/mu);
    expect(stdout, path).not.toMatch(/\]\(|<!--|```|\| --- /u);
  }
});
