/** What real daemons and agents have stored for a PostgreSQL pair or a volume opens whole. `capture-service.ts` adds a release. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempDisposableSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import {
  type Cib,
  earlierConfigurations,
  isSoleCopyId,
  type ReplicaState,
  soleCopyOf,
  unconditionalValues,
  volumesOf,
  withCopiesInConfiguration,
  withCopiesInStatus,
} from '@systole/cib';
import { inputOf, progressOf, startingStep } from '@systole/procedures/driven-record';
import { actionAt } from '@systole/procedures/driven/advance';
import { kinds } from '@systole/services/steps/kinds';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Journal } from '../../packages/daemon/src/host/storage/journal.ts';
import { RecordStore } from '../../packages/daemon/src/host/storage/record-store.ts';
import { readStoredState } from '../../packages/daemon/src/host/storage/stored-state.ts';
import { Machine } from '../../packages/ra/test/pgsql/machine.ts';
import { releasesSince } from './releases.ts';

const complain = (problem: unknown) => expect.fail(String(problem));

function extract(name: string): string {
  const temporary = mkdtempDisposableSync(join(tmpdir(), 'stored-'));
  onTestFinished(() => temporary.remove());
  const archive = join(import.meta.dirname, 'stored', `${name}.tar.gz`);
  execFileSync('tar', ['--extract', '--file', archive, '--directory', temporary.path]);
  return temporary.path;
}

async function openState(root: string): Promise<ReplicaState> {
  const directory = join(root, 'var/lib/systole');
  const store = await RecordStore.open(directory, complain);
  const known = await readStoredState({ directory, store, noted: { wasMember: true }, complain });
  expect(known.losses).toEqual([]);
  const journal = join(directory, 'journal');
  const lines = readFileSync(join(journal, 'journal.jsonl'), 'utf8').trimEnd().split('\n');
  expect(await new Journal(journal, complain).read(0, 10_000)).toHaveLength(lines.length);
  return (known.cib ?? expect.unreachable()).replica as ReplicaState;
}

describe.for(releasesSince('0.6.0'))('the PostgreSQL pair of %s', (version) => {
  test('is recognized, with the data status of both nodes', async () => {
    const { configuration } = (await openState(extract(`${version}-database`))).cib;
    expect(postgresqlPairs(configuration)).toMatchObject([{ id: 'pgsql', nodes: ['n1', 'n2'] }]);
    const statuses = configuration.nodes.map(({ attributes }) =>
      unconditionalValues(attributes).get('pgsql-data-status'),
    );
    expect(statuses).toEqual(['LATEST', expect.stringMatching(/^(?:STREAMING\|SYNC|DISCONNECT)$/u)]);
  });

  test("has records by which the agent knows the primary's data from an older or a foreign copy", () => {
    const markers = join(extract(`${version}-database`), 'var/lib/pgsql/systole-pgsql');
    const [identifier] = readlinkSync(join(markers, 'record')).split(':');
    const machine = new Machine('LATEST', 'DISCONNECT');
    machine.remove('markers');
    cpSync(markers, machine.path('markers'), { recursive: true, verbatimSymlinks: true });
    const verdictOn = (control: string): string => {
      machine.setControl(control);
      return machine.evaluate('is_recorded_data && is_marked sole && echo current');
    };
    expect(verdictOn(`identifier=${identifier} last_checkpoint=1/0`)).toBe('current');
    expect(verdictOn('last_checkpoint=0/28')).toBe('');
    expect(verdictOn('identifier=1 last_checkpoint=1/0')).toBe('');
  });
});

test.for(releasesSince('0.7.0'))(
  'the volume of %s is recognized, and so is the record of its only current copy',
  async (version) => {
    const state = await openState(extract(`${version}-volume`));
    const { configuration } = state.cib;
    const copies = ['n1', 'n2'].map((node) => ({
      node,
      id: expect.stringMatching(/^[\dA-F]{16}$/u),
      disk: '/dev/disk/by-id/dm-name-data',
    }));
    expect(volumesOf(configuration)).toMatchObject([
      { name: 'wiki', directories: ['/var/lib/wiki'], sizeMib: 158, minor: 100, port: 7800, copies },
    ]);
    const cibs = [configuration, ...earlierConfigurations(state)].map((one) => ({ ...state.cib, configuration: one }));
    const holders = cibs.map((cib) => soleCopyOf(withCopiesInStatus(cib), { name: 'wiki' })?.node);
    expect(new Set(holders)).toEqual(new Set(['n1', undefined]));
    const recordsIn = ({ configuration: { constraints } }: Cib) =>
      constraints.flatMap((one) =>
        one.kind === 'location' && isSoleCopyId(one.id) ? [[one.resource, one.rules]] : [],
      );
    for (const cib of cibs) {
      expect(recordsIn(withCopiesInStatus(cib))).toEqual([]);
      expect(recordsIn(withCopiesInConfiguration(withCopiesInStatus(cib)))).toEqual(recordsIn(cib));
    }
  },
);

describe.for(releasesSince('0.7.0'))('the procedures of %s', (version) => {
  const hasOneSetup = releasesSince('0.9.0').includes(version);
  test.for([
    ['database', hasOneSetup ? ['postgresql-primary'] : ['postgresql-primary', 'postgresql-standby']],
    ['volume', ['service-replicate']],
  ] as const)(
    'that set up a %s continue with the same step, wherever they were interrupted',
    async ([name, expected]) => {
      const directory = join(extract(`${version}-${name}`), 'procedures');
      const seen = new Set<string>();
      for (const number of readdirSync(directory)) {
        cpSync(join(directory, number, 'cib'), join(directory, number, 'cib.copy'));
        const loaded = await (await RecordStore.open(join(directory, number), complain)).load('cib');
        if (loaded.type !== 'present') expect.unreachable(`${number} is ${loaded.type}`);
        const { cib } = (JSON.parse(loaded.content) as { readonly replica: ReplicaState }).replica;
        const procedure = cib.status.procedure ?? expect.unreachable();
        const progress = progressOf(procedure) ?? expect.unreachable();
        if (progress.hasEnded === true || procedure.step === startingStep) continue;
        const steps = kinds.stepsOf(procedure.kind, inputOf(procedure), procedure.holder) ?? [];
        // The step that precedes the start now asks the client probes.
        const step = procedure.step.replace('listing the open ports', 'checking wiki');
        expect(actionAt(steps, progress)?.text, number).toBe(step);
        seen.add(procedure.kind);
      }
      expect([...seen]).toEqual(expected);
    },
  );
});
