import { type Configuration, withDefaultSelfHealing } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { declaredState } from '../src/edits/declared-state.ts';
import { printConfiguration, Session } from '../src/session.ts';

const created = withDefaultSelfHealing(configured('node n1'));
const app = 'primitive app ocf:heartbeat:Dummy\n';
const files = [app, `${app}rsc_defaults resource-stickiness=1`, `${app}rsc_defaults own: resource-stickiness=1`];

function loaded(base: Configuration, text: string, method: 'update' | 'replace' | 'push'): Session['draft'] {
  const session = new Session(base, { readFile: () => text });
  session.load(text, 'file', method);
  return session.draft;
}

const valuesIn = ({ resourceDefaults }: Configuration): readonly unknown[] =>
  resourceDefaults
    .flatMap(({ pairs }) => pairs.filter(({ name }) => name === 'self-healing'))
    .map(({ value }) => value);

test.each(['update', 'replace', 'push'] as const)('load %s changes self-healing only if the file sets it', (method) => {
  for (const file of files) expect(valuesIn(loaded(created, file, method).finish())).toEqual(['true']);
  for (const id of ['', 'own:'])
    expect(valuesIn(loaded(created, `rsc_defaults ${id} self-healing=false`, method).finish())).toEqual(['false']);
  expect(valuesIn(loaded(configured('node n1'), app, method).finish())).toEqual([]);
});

test.each(files)('apply keeps self-healing, and finds no difference the second time: %j', (file) => {
  const applied = (base: Configuration): Configuration =>
    declaredState(base, loaded(base, file, 'replace').items).configuration;
  const once = applied(created);
  expect(valuesIn(once)).toEqual(['true']);
  expect(applied(once)).toBe(once);
});

const protections = [
  'primitive power stonith:fence_dummy',
  'location power-off-n1 power -inf: n1',
  'fencing_topology n1: power',
  'rsc_ticket app-at-site site: app',
  'property stonith-watchdog-timeout=20s no-quorum-policy=fence priority-fencing-delay=15s enable-acl=true',
  'rsc_defaults prevent-external-start=true',
  'role viewer read cib',
  'acl_target alice viewer',
  'alert mail "/usr/bin/true"',
];
const guarded = 'primitive app ocf:heartbeat:Dummy meta allow-duplicates=false data-storage=shared';
const clusterOf = (...lines: readonly string[]): Configuration =>
  loaded(configured('node n1\nnode n2'), lines.join('\n'), 'update').finish();
const apply = (base: Configuration, ...lines: readonly string[]): Configuration =>
  declaredState(base, loaded(base, lines.join('\n'), 'replace').items).configuration;
const linesOf = (configuration: Configuration): readonly string[] =>
  printConfiguration(configuration)
    .replaceAll(/\s*\\\n\s*/g, ' ')
    .split('\n')
    .toSorted();

test.each(['update', 'replace', 'push'] as const)('load %s keeps every protection that the file omits', (method) => {
  const base = clusterOf(guarded, ...protections);
  expect(linesOf(loaded(base, app, method).finish())).toEqual(linesOf(base));
});

test('omitted protections are no difference for apply', () => {
  const base = clusterOf(guarded, ...protections);
  expect(apply(base, app)).toBe(base);
});

test('a file changes a protection by setting it, under either name', () => {
  const after = apply(clusterOf(guarded, ...protections), app, 'property fencing-watchdog-timeout=0');
  expect(
    linesOf(after)
      .join()
      .match(/\w+-watchdog-timeout=\w+/g),
  ).toEqual(['fencing-watchdog-timeout=0']);
});

test('an omitted value that gives up a protection is reset', () => {
  const unsafe = 'property stonith-enabled=false no-quorum-policy=ignore startup-fencing=false';
  const base = clusterOf('primitive power stonith:fence_dummy', `${app.trim()} meta allow-duplicates=true`, unsafe);
  expect(linesOf(apply(base, app)).join()).not.toMatch(/property|allow-duplicates/);
});

test('fencing stays disabled if nothing could fence', () => {
  const base = clusterOf(app, 'property fencing-enabled=false');
  expect(apply(base, app)).toBe(base);
});

test('a file with access rules revokes those that it omits', () => {
  const base = clusterOf(app, 'role viewer read cib', 'acl_target alice viewer');
  expect(apply(base, app, 'role viewer read cib').acls.targets).toEqual([]);
});

test('the fencing levels of one node stay if the file has those of another', () => {
  const device = 'primitive power stonith:fence_dummy';
  const after = apply(clusterOf(device, 'fencing_topology n1: power n2: power'), device, 'fencing_topology n2: power');
  expect(after.fencingLevels).toHaveLength(2);
});

test('a file may rearrange the tie of a resource to its storage, but not drop it', () => {
  const disk = 'primitive disk ocf:heartbeat:Filesystem';
  const base = clusterOf(app, disk, 'group both disk app');
  for (const rest of [[], [disk], [disk, 'colocation near 100: app disk']])
    expect(() => apply(base, app, ...rest)).toThrow('would let app start without its storage disk');
  expect(apply(base, app, disk, 'colocation with inf: app disk').constraints).toHaveLength(1);
  expect(apply(base, disk).resources).toHaveLength(1);
});

test("omitting a fence device's delay or targets, or a blocking policy, is no difference", () => {
  const [device, service] = ['primitive power stonith:fence_dummy', 'primitive app ocf:heartbeat:Dummy'];
  const base = clusterOf(
    `${device} params pcmk_host_list=n1 pcmk_delay_base=15s`,
    `${service} op stop timeout=30s on-fail=block meta multiple-active=block`,
  );
  expect(apply(base, device, service)).toBe(base);
  expect(apply(base, device, `${service} op stop timeout=30s`)).toBe(base);
  const changed = [`${device} params pcmk_host_map=n1:1 pcmk_delay_base=0`, `${service} op stop on-fail=fence`];
  expect(printConfiguration(apply(base, ...changed))).not.toMatch(/pcmk_host_list|15s|on-fail=block/);
});

test('a file moves a fencing delay to another device', () => {
  const devices = (delayed: string) =>
    ['a', 'b'].map((id) => `primitive ${id} stonith:fence_dummy${id === delayed ? ' params pcmk_delay_base=15s' : ''}`);
  expect(linesOf(apply(clusterOf(...devices('a')), ...devices('b')))).toEqual(linesOf(clusterOf(...devices('b'))));
});
