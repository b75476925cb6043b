import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';

/** The agents as they are installed, outside a checkout, on a machine whose own Node.js is too old. */
const folder = mkdtempSync(join(tmpdir(), 'systole-installed-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("health checks use the daemon's Node.js, not the system's", () => {
  for (const name of ['agents', 'checks'])
    cpSync(join(import.meta.dirname, '../..', name), join(folder, name), { recursive: true });
  writeFileSync(join(folder, 'node'), '#!/bin/sh\necho "Unknown file extension .ts" >&2\nexit 1\n', { mode: 0o755 });
  const validate = (environment: Readonly<Record<string, string>>): string =>
    execFileSync(join(folder, 'agents/ipvs/ipvs'), ['validate-all'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        PATH: `${folder}:/usr/bin:/bin`,
        OCF_RESKEY_rules: '-A -t 10.0.0.100:80 -s rr; check tcp; -a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 1',
        ...environment,
      },
    });
  expect(() => validate({})).toThrow(/Unknown file extension/u);
  expect(validate({ SYSTOLE_NODE: process.execPath })).toBe('');
});
