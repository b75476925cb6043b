/**
 * Compares our `crm_mon` with the installed one on the same CIBs. Both read a file, so no cluster is needed. Whole
 * lines are compared, except for what must differ: the time of day, Pacemaker's non-numeric ids, and versions.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { StatusReport } from '@systole/api';
import { emptyCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import type { CommandContext } from '../../packages/compat/src/call/command-context.ts';
import { planHere } from '../../packages/compat/src/planning-jobs.ts';
import { runAgentCommand } from '../../packages/compat/src/run.ts';
import { missingPacemaker } from '../lab/pacemaker.ts';
import { skipIf } from '../support/needs.ts';
import { shared, sharedMissing } from '../support/repository.ts';
import { readClusterState } from '../support/engine.ts';

const run = promisify(execFile);

/**
 * Covers groups, clones, promoted and failed instances, bundles and guests. All were written for releases close to the
 * installed one.
 */
const cases = [
  'bundle-interleave-promote',
  'clone-recover-no-shuffle-2',
  'colocation-influence',
  'dc-fence-ordering',
  'group-stop-ordering',
  'nested-remote-recovery',
  'on_fail_demote2',
  'remote-reconnect-delay',
  'utilization-complex',
] as const;

const missing = sharedMissing('scheduler-suite/xml') ?? missingPacemaker;

const nothing: CommandContext = {
  self: 'n1',
  cib: emptyCib,
  isQuorate: true,
  timeZone: 'UTC',
  isCurrent: true,
  wall: Date.now(),
  status: () => ({ fencing: [] }) as unknown as StatusReport,
  clusterState: () => readClusterState(emptyCib, 0),
  plan: planHere,
  untilIdle: () => Promise.resolve(true),
  request: () => Promise.resolve({ ok: false, code: 'refused', message: 'a file' }),
};

const comparable = (text: string): string =>
  text
    .replace(/^<\?xml.*\n/, '')
    .replace('/usr/sbin/', '')
    .replaceAll(/.*(?:last_update|Last updated|<stack|\* Stack|<cluster_options).*\n/g, '')
    .replaceAll(/ id="[^"]*"(?= (?:online|cached|with_quorum))/g, '')
    .trimEnd();

describe('crm_mon', skipIf(missing), () => {
  test.for(cases)('shows %s as Pacemaker does', async (name) => {
    const written = readFileSync(join(shared, 'scheduler-suite/xml', `${name}.xml`), 'utf8');
    const text = written.replaceAll('name="fencing-enabled"', 'name="stonith-enabled"'); // its name in that release
    const path = join(mkdtempSync(join(tmpdir(), 'systole-crm-mon-')), 'cib.xml');
    writeFileSync(path, text);
    for (const argv of [['-1', '--output-as=xml'], ['-1'], ['-1', '-r', '-c']]) {
      const environment = { ...process.env, CIB_file: path, TZ: 'UTC' };
      const { stdout } = await run('/usr/sbin/crm_mon', argv, { env: environment });
      const call = { program: 'crm_mon', instance: '', argv: [...argv, '--cib-text', text] };
      const { out } = await runAgentCommand(call, nothing);
      expect(comparable(out.join('\n'))).toBe(comparable(stdout));
    }
  });
});
