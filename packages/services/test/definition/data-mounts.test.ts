/** `--local-data` and `--shared-data` record the mounts that hold the data. */
import type { Installation } from '@systole/api';
import { allPrimitives, type Configuration, emptyConfiguration } from '@systole/cib';
import { expect, test } from 'vitest';
import { withChangedService } from '../../src/definition/apply.ts';
import { objectionsTo } from '../../src/definition/objections.ts';
import { metaOf } from '../../src/definition/layout.ts';
import { added, change, node, service, surveyed } from './support.ts';

type Found = Partial<Installation>;

const empty = { stateDirectories: ['/var/lib/wiki'], hasStoredData: false, dataMounts: [] };
const onRoot = { ...empty, hasStoredData: true };
const mounted = (point: string, isShared = false): Found => ({ ...onRoot, dataMounts: [{ point, isShared }] });
const nodesWith = (found: readonly Found[]) => found.map((one, index) => node(`n${index + 1}`, one));

function add(options: string, ...found: readonly Found[]) {
  const [request, nodes] = [service(`wiki --unit wiki --ip 10.0.0.100 ${options}`), nodesWith(found)];
  const { configuration } = added(request, emptyConfiguration, nodes);
  const surveys = { programs: surveyed(request, nodes), addresses: [], unchecked: [] };
  const { problems } = objectionsTo(request, surveys, [emptyConfiguration, configuration], undefined);
  return { configuration, problems, mounts: mountsIn(configuration) };
}

const mountsIn = ({ resources }: Configuration): readonly string[] =>
  allPrimitives(resources).flatMap((one) => metaOf(one, 'data-mounts') ?? []);

test('local data needs the disks of its node', () => {
  expect(add('--local-data --data-from n2', mounted('/a'), mounted('/b')).mounts).toEqual(['/b']);
  expect(add('--local-data --data-from n1', onRoot, mounted('/b')).mounts).toEqual([]);
  expect(add('--no-data', mounted('/a')).mounts).toEqual([]);
});

test('shared data needs its mount on every node, unless a container engine mounts it', () => {
  expect(add('--shared-data', empty, mounted('/b'))).toMatchObject({ mounts: ['/b'], problems: [] });
  expect(add('--shared-data', mounted('/srv'), mounted('/nfs', true)).mounts).toEqual(['/nfs']);
  expect(add('--shared-data', mounted('/var/lib/docker/volumes/wiki/_data', true)).mounts).toEqual([]);
});

test('files on a system disk are not shared', () => {
  expect(add('--shared-data', onRoot, mounted('/b')).problems).toEqual([
    expect.stringContaining('wiki has files in /var/lib/wiki on the system disk of n1'),
  ]);
  expect(add('--shared-data', empty, empty).problems).toEqual([]);
});

test('only another declaration removes the record', () => {
  const { configuration } = add('--shared-data', mounted('/a'));
  const set = (options: string): readonly string[] => {
    const request = change(configuration, `wiki ${options}`);
    return mountsIn(withChangedService(configuration, request, surveyed(request, nodesWith([empty]))));
  };
  expect(['--shared-data', '--unit other', '--no-data'].map(set)).toEqual([['/a'], ['/a'], []]);
});

test('--data-mount names a mount that the search has missed, until the option is removed', () => {
  const { configuration, mounts } = add('--shared-data --data-mount /mnt/backup', mounted('/a'));
  expect(mounts).toEqual(['/a:/mnt/backup']);
  const set = (options: string): readonly string[] => {
    const request = change(configuration, `wiki ${options}`);
    return mountsIn(withChangedService(configuration, request, surveyed(request, nodesWith([empty]))));
  };
  expect(['--data-mount /b', '--unset data-mount', '--no-data'].map(set)).toEqual([['/a:/b'], ['/a'], []]);
});

test('a service with files on a system disk is stateless only if it declares that it needs none', () => {
  expect(add('--stateless', onRoot).problems).toEqual([expect.stringContaining('every node would use its own files')]);
  expect([add('--stateless --no-data', onRoot).problems, add('--stateless', empty).problems]).toEqual([[], []]);
});

test('a persistent timer that could move is refused, with the options of the job that replaces it', () => {
  const found = { persistentTimers: [{ timer: 'wiki.timer', service: 'wiki.service', schedules: ['*-*-* 03:00:00'] }] };
  expect(add('--no-data', found).problems).toEqual([
    expect.stringContaining("--unit wiki.service --schedule '*-*-* 03:00:00'"),
  ]);
  expect(add('--local-data --data-from n1', found).problems).toEqual([]);
});
