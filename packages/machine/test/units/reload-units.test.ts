import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { programMs, reloadUnits } from '../../src/system/systemctl.ts';

test('a reload of systemd may take longer than a query', { timeout: 60_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-reload-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const script = `#!/bin/sh\nsleep ${programMs / 1000 + 1}\necho "$@" >${directory}/done\n`;
  writeFileSync(join(directory, 'systemctl'), script, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:/usr/bin:/bin`);
  await reloadUnits();
  expect(readFileSync(join(directory, 'done'), 'utf8')).toBe('daemon-reload\n');
});
