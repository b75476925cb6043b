/** The files that real daemons of every release have stored open whole. `capture.ts` adds a release. */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ReplicaState } from '@systole/cib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { unpackBackup } from '../../packages/cli/src/commands/backup/archive.ts';
import { readStoredInput, replayDecision } from '../../packages/cli/src/shell/stored-decision.ts';
import { readConfiguration } from '../../packages/daemon/src/configuration/configuration.ts';
import { inputDirectory, listInputs, readInput } from '../../packages/daemon/src/host/policy/policy-inputs.ts';
import { AvailabilityFile } from '../../packages/daemon/src/host/storage/availability-file.ts';
import { Journal } from '../../packages/daemon/src/host/storage/journal.ts';
import { RecordStore } from '../../packages/daemon/src/host/storage/record-store.ts';
import { readStoredState } from '../../packages/daemon/src/host/storage/stored-state.ts';
import { releases, releasesSince } from './releases.ts';

const complain = (problem: unknown) => expect.fail(String(problem));

test('every release in the changelog has stored files', () => {
  expect(releases).toContain('0.1.0');
  expect(readdirSync(join(import.meta.dirname, 'stored'))).toEqual(
    expect.arrayContaining(releases.map((version) => `${version}.tar.gz`)),
  );
});

describe.for(releases)('the files of %s', (version) => {
  let temporary: ReturnType<typeof mkdtempDisposableSync>;
  const pathOf = (...names: string[]) => join(temporary.path, ...names);

  beforeAll(() => {
    temporary = mkdtempDisposableSync(join(tmpdir(), 'stored-'));
    const archive = join(import.meta.dirname, 'stored', `${version}.tar.gz`);
    execFileSync('tar', ['--extract', '--file', archive, '--directory', temporary.path]);
  });
  afterAll(() => temporary.remove());

  test('the CIB, its history and the membership record', async () => {
    const directory = pathOf('state');
    const store = await RecordStore.open(directory, complain);
    const known = await readStoredState({ directory, store, noted: { wasMember: true }, complain });
    expect(known.losses).toEqual([]);
    expect(known.membership?.quorum?.lineage).toBeGreaterThan(0);
    const { cib, records } = (known.cib ?? expect.unreachable()).replica as ReplicaState;
    expect(cib.configuration.resources.map(({ id }) => id)).toEqual(['power', 'app']);
    expect(JSON.stringify(cib.configuration)).toContain(`"name":"x-written-by","value":"${version}"`);
    expect(records.map(({ command }) => command).join('\n')).toContain('x-written-by');
  });

  test('the settings', () => {
    const path = pathOf('systole.yaml');
    expect(readConfiguration(readFileSync(path, 'utf8'), path)).toMatchObject({ ok: true });
  });

  test('every event of the journal', async () => {
    const events = await new Journal(pathOf('state', 'journal'), complain).read(0, 10_000);
    const lines = readFileSync(pathOf('state', 'journal', 'journal.jsonl'), 'utf8')
      .trimEnd()
      .split('\n');
    expect(events).toHaveLength(lines.length);
    expect(events.find(({ event }) => event === 'node.lost')?.fields['summary']).toMatch(/^n2 is lost/u);
  });

  test("the policy engine's inputs", async () => {
    const directory = inputDirectory(pathOf('state'));
    const rows = await listInputs(directory);
    expect(rows).toHaveLength(readdirSync(directory).length);
    for (const { transition } of rows) {
      const stored = await readStoredInput(await readInput(directory, transition), transition);
      expect(replayDecision(stored).decision.transition).toBeDefined();
    }
  });

  const isSince = (first: string) => releasesSince(first).includes(version);

  if (isSince('0.5.0'))
    test('the availability record', async () => {
      const { ledger } = await AvailabilityFile.open(pathOf('state'), complain);
      expect(JSON.stringify(ledger.record)).toContain('"app"');
    });

  if (isSince('0.3.0'))
    test('the backup', () => {
      const backup = unpackBackup(readFileSync(pathOf('backup')), 'backup');
      expect(backup).toMatchObject({ node: 'n1', nodes: ['n1', 'n2'] });
      expect(backup.configuration).toContain(version);
    });
});
