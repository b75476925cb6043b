/** `stonith_admin`'s commands for the installed agents, through the helper script and without a daemon. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { root } from '../../../test/support/repository.ts';

const agents = needs('fence_dummy');

function stonithAdmin(line: string): { readonly status: number | null; readonly stdout: string } {
  const env = { PATH: '/usr/bin:/bin', SYSTOLE_NODE: process.execPath, SYSTOLE_SOCKET: '/nonexistent' };
  return spawnSync(join(root, 'packages/ra/helpers/stonith_admin'), line.split(' '), { env, encoding: 'utf8' });
}

describe('stonith_admin', skipIf(agents.unmet), () => {
  test('lists the installed agents and prints their metadata', () => {
    expect(stonithAdmin('-I').stdout).toMatch(/^fence_dummy\n[^]*\d+ fence devices found\n$/mu);
    expect(stonithAdmin('-M -a fence_dummy').stdout).toContain('<resource-agent name="fence_dummy"');
  });

  test("validates parameters with the agent, and passes on the agent's messages", () => {
    const validate = '--validate --output-as xml --agent fence_ipmilan';
    expect(stonithAdmin(`${validate} --option ip=192.0.2.1`)).toMatchObject({ status: 0 });
    expect(stonithAdmin(validate)).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/valid="false"[^]*You have to enter fence address/u) as string,
    });
  });
});
