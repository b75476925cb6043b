/** The checks and definitions of replicated volumes. `test/netns/replicated-data.test.ts` runs the commands on real disks. */
import type { DirectoryFacts, StatusReport, StorageSurvey } from '@systole/api';
import {
  applyChange,
  declaredSoleCopy,
  diff,
  emptyCib,
  soleCopyOf,
  type Volume,
  volumesOf,
  withSoleCopy,
} from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { directoriesOf } from '../../src/planning/volume-request.ts';
import type { StorageRequest } from '../../src/definition/request.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { serviceNamed } from '../../src/parts.ts';
import {
  type Candidate,
  capacityProblems,
  chooseNodes,
  freeNumbers,
  mib,
  ownerProblems,
  storageProblems,
} from '../../src/volume/checks.ts';
import {
  type CopyState,
  newestCopy,
  promotionObstacle,
  replacementObstacle,
  verificationObstacle,
} from '../../src/volume/copies.ts';
import { withCopies, withPin, withVolume } from '../../src/volume/definition.ts';
import { planReplacement, replacedCopy, replacementObjections } from '../../src/volume/replacement.ts';
import { chooseSetup, planSetup, type SetupFacts, setupObjections } from '../../src/volume/setup-choice.ts';
import { added, node as surveyOf, service, surveyed } from './support.ts';

const storageOf = (options: string): StorageRequest => service(`wiki --unit wiki ${options}`).storage as StorageRequest;
const request = storageOf('--data /var/lib/wiki --disk /dev/vdb');
const disk = { path: '/dev/vdb', stablePath: '/dev/vdb', bytes: 1024 * mib };
const data = { files: 3, bytes: 100 * mib };

const candidate = (
  node: string,
  directory: Partial<DirectoryFacts> = {},
  storage: Partial<StorageSurvey> = {},
  isRunning = false,
): Candidate => ({
  node,
  address: `10.0.0.${node.slice(1)}`,
  listeningPorts: [],
  isRunning,
  isUsable: true,
  storage: {
    missing: [],
    encryption: {},
    disks: [disk],
    spares: [],
    directories: [
      {
        path: '/var/lib/wiki',
        exists: true,
        isPrepared: false,
        files: 0,
        bytes: 0,
        modifiedAt: 0,
        uids: [998],
        gids: [0],
        writers: [],
        parents: [],
        freeBytes: 0,
        ...directory,
      },
    ],
    minors: [],
    ports: [],
    users: { root: 0, wiki: 998 },
    groups: { root: 0 },
    ...storage,
  },
});

const copyOn = (node: string) => ({
  node,
  address: `10.0.0.${node.slice(1)}`,
  id: `D00000000000000${node.slice(1)}`,
  disk: '/dev/vdb',
});
const volume: Volume = {
  name: 'wiki',
  clone: 'wiki-data',
  primitive: 'wiki-volume',
  directories: ['/srv/my wiki'],
  sizeMib: 1000,
  minor: 100,
  port: 7800,
  secret: 'abc',
  copies: [copyOn('n1'), copyOn('n2')],
};

describe('the options', () => {
  test.each([
    ['--disk /dev/vdb', /--disk requires --data/],
    ['--data /a --disk vdb', /expected a block device/],
    ['--data /a --disk /dev/vdb --disk /dev/vdc', /one disk on each of two nodes/],
    ['--data /a --disk /dev/vdb --stateless', /--stateless contradicts/],
    ['--data /a --data /a/b --disk /dev/vdb', /\/a\/b is inside \/a/],
    ['--data /var/lib --disk /dev/vdb', /each node needs its own/],
    ['--data / --disk /dev/vdb', /each node needs its own/],
    ['--data /a:b --disk /dev/vdb', /has a colon/],
  ])('refuse %s', (options, message) => expect(() => directoriesOf(storageOf(options), '/')).toThrow(message));

  test('may name a Compose volume, which must exist', () => {
    const named = storageOf('--data db --data /srv/up/ --disk /dev/vdb');
    expect(directoriesOf(named, '/', ['shop_db', '/v/shop_db/_data'])).toEqual(['/srv/up', '/v/shop_db/_data']);
    expect(() => directoriesOf(named, '/', ['shop_db'])).toThrow(/does not exist yet/);
  });

  test('declare that there is no data', () => {
    expect(definitionOf(added(service('wiki --unit wiki --no-data')).configuration, 'wiki')['no-data']).toBe(true);
  });
});

const chosen = (nodes: readonly Candidate[], storage = request): string =>
  chooseNodes(storage, nodes)
    .map(({ node }) => node)
    .join(' ');

describe('the choice of nodes', () => {
  test('takes the only data, and a peer that has a usable disk', () => {
    const without = candidate('n1', {}, { disks: [{ ...disk, problem: 'does not exist' }] });
    expect(chosen([without, candidate('n2'), candidate('n3', data)])).toBe('n3 n2');
  });

  test('never guesses between two nodes that have data', () => {
    expect(() => chosen([candidate('n1', data), candidate('n2', data)])).toThrow(/--data-from/);
    expect(() => chosen([candidate('n1', data, {}, true), candidate('n2', data, {}, true)])).toThrow(/--data-from/);
    expect(chosen([candidate('n1', data), candidate('n2', data, {}, true)])).toBe('n2 n1');
    expect(chosen([candidate('n1', data), candidate('n2', data)], { ...request, source: 'n2' })).toBe('n2 n1');
  });

  test('does not leave the data behind on a node without a disk', () => {
    const named = storageOf('--data /var/lib/wiki --disk n1=/dev/vdb --disk n2=/dev/vdb');
    expect(() => chosen([candidate('n1'), candidate('n2'), candidate('n3', data)], named)).toThrow(/the data is on n3/);
  });
});

describe('the checks', () => {
  const problems = (source: Candidate, peer = candidate('n2'), volumes: readonly Volume[] = []): string =>
    storageProblems(request, [source, peer], { volumes, declared: [], project: undefined }).join('\n');

  test('name each problem and its node', () => {
    expect(problems(candidate('n1', data))).toBe('');
    expect(problems(candidate('n1', { bytes: 1000 * mib }))).toMatch(/the smaller disk has only 1 GiB/);
    expect(problems(candidate('n1', { exists: false }))).toMatch(/on n1: \/var\/lib\/wiki does not exist/);
    expect(problems(candidate('n1', { writers: ['cron'] }))).toMatch(/on n1: cron is writing/);
    expect(problems(candidate('n1'), candidate('n2', {}, { missing: ['no module'] }))).toBe('on n2: no module');
    expect(problems(candidate('n1'), undefined, [{ ...volume, directories: ['/var/lib/wiki/a'] }])).toMatch(
      /already replicated/,
    );
  });

  test("require a replacement disk to hold DRBD's device, which can be larger than the file system", () => {
    const problemsWith = (sizeMib: number) => capacityProblems({ ...disk, bytes: sizeMib * mib }, 382, 460_748 * 1024);
    expect(problemsWith(450)).toEqual([]);
    expect(problemsWith(384).join()).toMatch(/too small for a volume of 449.9 MiB/);
  });

  test('compare only the accounts that own data', () => {
    expect(ownerProblems(candidate('n1'), candidate('n2', {}, { users: { wiki: 998 } }))).toEqual([]);
    expect(ownerProblems(candidate('n1'), candidate('n2', {}, { users: { wiki: 997 } })).join()).toMatch(
      /usermod --uid 998 wiki/,
    );
  });

  test('skip the numbers that any node or volume uses', () => {
    expect(freeNumbers([candidate('n3', {}, { minors: [101], ports: [7801] })], [volume])).toEqual({
      minor: 102,
      port: 7802,
    });
  });
});

const created = withSoleCopy(
  { ...emptyCib, configuration: withVolume(added(service('wiki --unit wiki')).configuration, volume) },
  volume,
  declaredSoleCopy('n1', 'created'),
);

test('a volume belongs to its service, and keeps its record when a copy is replaced', () => {
  expect(serviceNamed(created.configuration, 'wiki').volume).toEqual(volume);
  const moved = withCopies(created.configuration, { ...volume, copies: [copyOn('n1'), copyOn('n3')] });
  expect(soleCopyOf({ ...created, configuration: moved }, volume)?.node).toBe('n1');
  expect(JSON.stringify(moved)).not.toContain('n2');
});

test("a replacement applies after its own pin, and after the agent has changed the volume's record", () => {
  const cib = created;
  const replaced = { ...volume, copies: [copyOn('n1'), copyOn('n3')] };
  const change = diff(cib, { ...cib, configuration: withCopies(cib.configuration, replaced) });
  const claimed = withSoleCopy(cib, volume, declaredSoleCopy('n1', 'forced')).configuration;
  const applied = applyChange({ ...cib, configuration: withPin(claimed, volume, 'n1') }, change);
  expect(applied.ok && volumesOf(applied.value.configuration)).toEqual([replaced]);
});

const copy = (node: string, state: Partial<CopyState> = {}): CopyState => ({
  ...copyOn(node),
  isOnline: true,
  isUnclean: false,
  isPrimary: false,
  isSole: false,
  replication: undefined,
  ...state,
});
const broken = (cause: string, ...codes: readonly string[]) =>
  ({ replication: { state: 'broken', cause, codes } }) as const;

describe('the copies', () => {
  const [lost, outdated] = [copy('n1', { isOnline: false, isSole: true }), copy('n2', broken('outdated'))];

  test('are replaced only while the other one is current', () => {
    expect(replacementObstacle('wiki', lost, copy('n2', broken('incomplete', 'incomplete')))).toMatch(
      /until it is in sync$/,
    );
    expect(replacementObstacle('wiki', lost, outdated)).toMatch(/service promote wiki n2/);
    const unattached = copy('n1', { isSole: true, ...broken('cannot attach /dev/vdb: busy', 'cannot-attach') });
    expect(replacementObstacle('wiki', unattached, outdated)).not.toMatch(/promote/);
    expect(
      replacementObstacle(
        'wiki',
        copy('n1'),
        copy('n2', { isPrimary: true, ...broken('the disk has failed', 'disk-failed') }),
      ),
    ).toBeDefined();
    expect(replacementObstacle('wiki', outdated, copy('n1', { isPrimary: true }))).toBeUndefined();
  });

  test('are promoted by force only if they are complete, and the current one is gone', () => {
    expect(promotionObstacle('wiki', outdated, lost)).toBeUndefined();
    expect(promotionObstacle('wiki', outdated, { ...lost, isUnclean: true })).toMatch(/not been fenced/);
    expect(promotionObstacle('wiki', outdated, copy('n1', { isPrimary: true }))).toMatch(/n1 is the primary/);
    expect(promotionObstacle('wiki', copy('n2', broken('incomplete', 'incomplete')), lost)).toMatch(
      /no usable file system/,
    );
  });

  test('are compared only while they are in sync, and one is the primary', () => {
    const inSync = { replication: { state: 'in-sync' } } as const;
    const [primary, standby] = [copy('n1', { ...inSync, isPrimary: true }), copy('n2', inSync)];
    expect(verificationObstacle([primary, standby])).toBeUndefined();
    expect(verificationObstacle([primary, outdated])).toMatch(/n2 is not in sync \(outdated\)/);
    expect(verificationObstacle([copy('n1', inSync), standby])).toMatch(/no primary/);
  });

  test('are read from the node that certainly has the newest data', () => {
    expect(newestCopy([outdated, lost])?.node).toBe('n1');
    expect(newestCopy([copy('n1'), copy('n2', { isPrimary: true })])?.node).toBe('n2');
    expect(newestCopy([copy('n1'), copy('n2')])).toBeUndefined();
    expect(newestCopy([copy('n1'), copy('n2', { isOnline: false })])).toBeUndefined();
  });
});

describe('the plan for a new volume', () => {
  const wiki = service('wiki --unit wiki');
  const facts: SetupFacts = {
    configuration: emptyCib.configuration,
    request: wiki,
    storage: request,
    directories: ['/var/lib/wiki'],
    surveys: { programs: surveyed(wiki, [surveyOf('n1'), surveyOf('n2')]), addresses: [], unchecked: [] },
    members: [{ name: 'n1' }, { name: 'n2' }],
    found: [candidate('n1'), candidate('n2', data)],
    active: undefined,
  };
  const problems = (changes: Partial<SetupFacts>) => setupObjections(chooseSetup({ ...facts, ...changes })).problems;

  test('copies from the node that has the data, and gives each copy its own ID', () => {
    const { source, peer } = planSetup(chooseSetup(facts), { suffix: '.original', ids: ['D1', 'D2'] });
    expect([source, peer]).toMatchObject([
      { node: 'n2', id: 'D1' },
      { node: 'n1', id: 'D2' },
    ]);
    expect(problems({})).toEqual([]);
  });

  test('is encrypted, or refused unless the operator says that it need not be', () => {
    const volumeOf = (changes: Partial<SetupFacts>) =>
      planSetup(chooseSetup({ ...facts, ...changes }), { suffix: '', ids: ['D1', 'D2'] }).volume;
    const found = [candidate('n1', {}, { encryption: { problem: 'no ESP' } }), candidate('n2', data)];
    const waived = service('wiki --unit wiki --data /var/lib/wiki --disk /dev/vdb --no-encrypt --strict');
    expect(volumeOf({}).encrypt).toBe(true);
    expect(problems({ found })).toEqual([expect.stringMatching(/on n1: .*no ESP.*--no-encrypt/u)]);
    expect(problems({ found, request: waived })).toEqual([]);
    expect(volumeOf({ found, request: waived })).toMatchObject({ encrypt: false, strict: true });
  });

  const risks = (changes: Partial<SetupFacts>) =>
    setupObjections(
      chooseSetup({
        ...facts,
        found: [candidate('n1'), candidate('n2', { ...data, freeBytes: 200 * mib })],
        ...changes,
      }),
    ).risks;

  test('needs --force to leave out a volume of a Compose project', () => {
    const shop = service('shop --compose /srv/shop');
    const stateDirectories = ['/var/lib/wiki/uploads', '/var/lib/docker/volumes/shop_db/_data'];
    const programs = surveyed(
      shop,
      ['n1', 'n2'].map((name) => surveyOf(name, { stateDirectories })),
    );
    expect(risks({ request: shop, surveys: { ...facts.surveys, programs } })).toEqual([
      expect.stringContaining('Add --data /var/lib/docker/volumes/shop_db/_data'),
    ]);
  });

  test('needs --force if a rollback would have no room for the data', () => {
    expect(risks({})).toEqual([]);
    expect(risks({ found: [candidate('n1'), candidate('n2', { ...data, freeBytes: mib })] })).toEqual([
      expect.stringMatching(/n2 has no room.*--force/u),
    ]);
  });

  test('is refused while a node that may have the data cannot be checked', () => {
    const surveys = { ...facts.surveys, unchecked: ['n3 cannot be checked: it is offline'] };
    expect(() => chooseSetup({ ...facts, surveys })).toThrow('n3 cannot be checked');
    expect(problems({ surveys, storage: { ...request, source: 'n2' } })).toEqual([]);
  });

  test('is refused while the service runs away from the data, or its node is in standby', () => {
    expect(problems({ active: ['n1'] })).toEqual([expect.stringContaining('is running on n1, but the data is on n2')]);
    expect(problems({ members: [{ name: 'n1' }, { name: 'n2', standby: true }] })).toEqual([
      expect.stringContaining('on n2: the node is in standby'),
    ]);
  });
});

describe('the replacement of a copy', () => {
  const { configuration } = created;
  const status = (state = 'online') =>
    ({
      nodes: ['n1', 'n2', 'n3'].map((name) => ({ name, kind: 'member', state: name === 'n1' ? state : 'online' })),
      resources: [{ id: 'wiki-volume', role: 'Promoted', nodes: ['n1'] }],
    }) as unknown as StatusReport;
  const replaced = (from: string, to: string, state?: string) =>
    replacedCopy(created, status(state), { name: 'wiki', from, to, device: '/dev/vdb' });

  test('never gives up the only current copy', () => {
    expect(() => replaced('n1', 'n3')).toThrow('the copy on n2 is not known to be current');
    expect(() => replaced('n2', 'n3', 'offline')).toThrow('n1, which has the other copy, is offline');
    expect(() => replaced('n2', 'n1')).toThrow('n1 already has the other copy');
    expect(() => replaced('n2', 'n4')).toThrow('n4 is not a member');
  });

  test('keeps the other copy, and requires the device number to be free on a new node', () => {
    const facts = { ...replaced('n2', 'n3'), found: [candidate('n1', data), candidate('n3')], programs: [] };
    expect(replacementObjections(facts, undefined)).toEqual({ problems: [], risks: [] });
    const { input } = planReplacement({ ...emptyCib, configuration }, facts, {
      id: 'D3',
      suffix: '.original',
      isRunning: true,
    });
    expect(input).toMatchObject({
      keeper: 'n1',
      former: 'n2',
      volume: { copies: [copyOn('n1'), { node: 'n3', id: 'D3' }] },
    });
    const taken = { ...facts, found: [candidate('n1', data), candidate('n3', {}, { minors: [100] })] };
    expect(replacementObjections(taken, undefined).problems).toEqual([expect.stringContaining('/dev/drbd100')]);
  });
});
