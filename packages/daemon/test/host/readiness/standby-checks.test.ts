import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { StandbyReport } from '@systole/api';
import { launchByFork } from '@systole/linux/processes/launch';
import { fileBytesMax, filesMax } from '@systole/machine/survey/file-facts';
import { credentialFiles } from '@systole/ra/credentials';
import { compareReports, deploymentMs } from '@systole/status/standby/compare-reports';
import { withoutLongestFileList } from '@systole/status/standby/shorten-report';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { cluster, present, web } from '../../../../status/test/resilience-support.ts';
import { LocalStandbyChecks } from '../../../src/host/readiness/local-standby-checks.ts';

let directory = '';
const at = (name: string): string => join(directory, name);
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-standby-'));
  mkdirSync(at('conf/sites'), { recursive: true });
  writeFileSync(at('conf/main'), 'one', { mode: 0o644 });
});
afterEach(() => rmSync(directory, { recursive: true }));

/** `web` runs on n1. */
function check(self: string, meta: string, more: readonly string[] = [], keyByte = 1): Promise<StandbyReport> {
  const cib = cluster([`${web[0]} meta ${meta}`, ...web.slice(1), 'property fencing-enabled=false', ...more]);
  return new LocalStandbyChecks({
    self,
    cib: () => cib,
    present: () => present,
    key: () => Promise.resolve({ id: keyByte, secret: new Uint8Array(32).fill(keyByte) }),
    launch: launchByFork,
    agentState: at('run'),
    commandTimeoutMs: 1000,
  }).fresh();
}

describe('standby-files', () => {
  const files = (node: string, keyByte = 1) => check(node, `standby-files=${at('conf')}/`, [], keyByte);
  test('of a database are not compared on a new node, which installs them before its first start', async () => {
    const database = [
      `primitive db-server ocf:systole:redis params credentials=${at('credentials')} meta standby-files=${at('conf')}`,
      'clone db db-server meta promotable=true notify=true target-role=Stopped',
    ];
    const compared = async () =>
      (await check('n2', 'priority=0', database)).results.map(({ primitives }) => primitives);
    expect(await compared()).toEqual([]);
    mkdirSync(at('credentials'));
    writeFileSync(join(at('credentials'), credentialFiles.password), 'secret');
    expect(await compared()).toEqual([['db-server']]);
  });

  /** The same directory stands for n1 before the change, and for n2 after it. */
  async function reportsAround(change: () => void): Promise<ReadonlyMap<string, StandbyReport>> {
    const active = await files('n1');
    change();
    return new Map([
      ['n1', active],
      ['n2', await files('n2')],
    ]);
  }

  test.each<readonly [string, () => void]>([
    ['/conf/main on n2 differs from n1', () => writeFileSync(at('conf/main'), 'two')],
    ['/conf/main has mode 600 on n2, but 644 on n1', () => chmodSync(at('conf/main'), 0o600)],
    ['/conf/main is missing on n2', () => rmSync(at('conf/main'))],
    ['/conf/sites/new exists on n2, but not on n1', () => symlinkSync(at('conf/main'), at('conf/sites/new'))],
    ['/conf is missing on n2 (and 2 more files of web)', () => rmSync(at('conf'), { recursive: true })],
    ['/conf/sites/loop exists on n2, but not on n1', () => symlinkSync(at('conf'), at('conf/sites/loop'))],
    ['/conf/pipe exists on n2, but not on n1', () => execFileSync('mkfifo', [at('conf/pipe')])],
  ])('reports that %s', async (text, change) => {
    expect(compareReports(await reportsAround(change), [], 0)).toMatchObject([{ node: 'n2', text: directory + text }]);
  });

  test('a file that is rewritten with the same content does not differ', async () => {
    expect(compareReports(await reportsAround(() => writeFileSync(at('conf/main'), 'one')), [], 0)).toEqual([]);
  });

  test('a difference is tolerated for a few minutes, even if the file keeps changing', async () => {
    const reports = await reportsAround(() => writeFileSync(at('conf/main'), 'two'));
    const first = compareReports(reports, [], 0);
    expect(first[0]?.toleratedUntil).toBeGreaterThan(deploymentMs / 2);
    expect(compareReports(reports, first, deploymentMs / 2)).toEqual(first);
    const late = compareReports(reports, first, deploymentMs);
    expect(late).toHaveLength(1);
    expect(late[0]).not.toHaveProperty('toleratedUntil');
    expect(compareReports(reports, late, deploymentMs + 1)).toEqual(late);
    // A node that does not reply keeps its problems, and one that has left loses them.
    expect(compareReports(new Map([['n2', undefined]]), late, deploymentMs)).toEqual(late);
    expect(compareReports(new Map(), late, deploymentMs)).toEqual([]);
  });

  test('digests depend on the cluster key, and are not compared during a key rotation', async () => {
    const [old, rotated] = [await files('n1'), await files('n2', 2)];
    const digestIn = (report: StandbyReport) => report.results[0]?.files?.find(({ type }) => type === 'file')?.content;
    expect(digestIn(old)).not.toBe(digestIn(rotated));
    expect(createHash('sha256').update('one').digest('base64url')).not.toContain(digestIn(old));
    expect(compareReports(new Map(Object.entries({ n1: old, n2: rotated })), [], 0)).toEqual([]);
  });

  test('too large a file and too many files are failures', async () => {
    truncateSync(at('conf/main'), fileBytesMax + 1);
    expect((await files('n1')).results[0]?.failure?.text).toBe(`${at('conf/main')} is larger than 4 MiB`);
    rmSync(at('conf/main'));
    for (let index = 0; index < filesMax; index++) symlinkSync('nowhere', at(`conf/${index}`));
    expect((await files('n1')).results[0]?.failure?.text).toContain(`exceeds the limit of ${filesMax} files`);
  });

  test('the limit applies to each resource, and a report that is too long loses only the longest list', async () => {
    mkdirSync(at('other'));
    for (let index = 0; index < filesMax * 0.6; index++)
      for (const name of ['conf', 'other']) writeFileSync(at(`${name}/${index}`), '');
    const other = `primitive other ocf:systole:dummy meta standby-files=${at('other')}`;
    const report = await check('n1', `standby-files=${at('conf')}`, [other]);
    const failures = (one?: StandbyReport): unknown =>
      Object.fromEntries(one?.results.map(({ resource, failure }) => [resource, failure?.kind]) ?? []);
    expect(failures(report)).toStrictEqual({ web: undefined, other: undefined });
    expect(failures(withoutLongestFileList(report))).toStrictEqual({ web: 'unreadable', other: undefined });
  });

  test('only the existence of the mount point of a cluster file system is checked', async () => {
    const volume = `primitive data ocf:heartbeat:Filesystem params device=/dev/x fstype=xfs directory=${at('conf')}`;
    const { results } = await check('n2', `standby-files="${at('conf')} ${at('conf/main')}"`, [volume]);
    expect(results[0]?.files).toEqual([{ path: at('conf'), type: 'directory', ageMs: expect.any(Number) as number }]);
  });
});

describe('files that the configuration refers to', () => {
  const put = (name: string, text = ''): void => {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text.replaceAll('@', directory));
  };
  const report = (node: string, more = '') => check(node, `standby-files="${at('etc/web')}" ${more}`);
  const referenced = async (more?: string) =>
    (await report('n1', more)).results[0]?.referencedFiles?.map(({ path }) => path.slice(directory.length + 1));

  test('a certificate behind an include and a link is compared, once all nodes report it', async () => {
    put('etc/web/web.conf', 'include @/etc/sites/*.inc;');
    put('etc/sites/shop.inc', 'ssl_certificate @/etc/acme/live.pem; # renewed monthly');
    put('archive/1', 'old');
    mkdirSync(at('etc/acme'));
    symlinkSync(at('archive/1'), at('etc/acme/live.pem'));
    const n1 = await report('n1');
    put('archive/1', 'new');
    const n2 = await report('n2');
    const problems = (other: StandbyReport) => compareReports(new Map(Object.entries({ n1, n2: other })), [], 0);
    expect(problems(n2)).toMatchObject([
      { text: `${at('etc/acme/live.pem')} on n2 differs from n1`, isUnlisted: true },
    ]);
    expect(problems({ ...n2, results: n2.results.map(({ referencedFiles: _new, ...old }) => old) })).toEqual([]);
    expect(await referenced(`standby-files-exclude=${at('etc/acme')}`)).toEqual(['etc/sites/shop.inc']);
  });

  test("a node's own certificate does not change the verdict about the listed files", async () => {
    const reports = new Map<string, StandbyReport>();
    for (const [node, release] of Object.entries({ n1: 'old', n2: 'new', n3: 'new' })) {
      put('etc/web/web.conf', `${release} @/etc/own.crt`);
      put('etc/own.crt', node);
      reports.set(node, await report(node));
    }
    const found = compareReports(reports, [], 0).map(({ node, isShared, isUnlisted }) => [node, isShared, isUnlisted]);
    expect(found).toEqual([
      ['n2', true, undefined],
      ['n3', true, undefined],
    ]);
  });

  test.for([
    ['SSLCertificateFile "@/srv/my site/a.crt"', 'srv/my site/a.crt'],
    ['bind :443 ssl crt @/etc/certs/', 'etc/certs/a.pem'],
    ['crt-base @/etc/certs\nbind :443 ssl crt a.pem', 'etc/certs/a.pem'],
    ['ssl_certificate @/etc/live/$host/a.pem;', 'etc/live/shop/a.pem'],
    ['ssl_cert = <@/etc/a.pem', 'etc/a.pem'],
    ['include @/etc/loop', 'etc/loop'],
  ] as const)('%j uses %s', async ([text, file]) => {
    put('etc/web/web.conf', text);
    put(file, text);
    expect(await referenced()).toEqual([file]);
  });

  test.for([
    ['web.conf', '# key @/etc/a.pem', 'etc/a.pem'],
    ['web.conf', 'crt-base @/etc/certs', 'etc/certs/a.pem'],
    ['web.conf', 'error_log @/etc/error.log;', 'etc/error.log'],
    ['web.conf', 'root @/srv/index.html;', 'srv/index.html'],
    ['web.conf', 'name @/etc/hostname', 'etc/hostname'],
    ['web.conf', 'key @/etc/ssl-cert-snakeoil.key', 'etc/ssl-cert-snakeoil.key'],
    ['web.conf', 'key @/etc/n2.example.com.key', 'etc/n2.example.com.key'],
    ['web.conf.bak', 'key @/etc/a.pem', 'etc/a.pem'],
    ['sites-available/old', 'key @/etc/a.pem', 'etc/a.pem'],
  ] as const)('%s with %j does not use %s', async ([name, text, file]) => {
    put(`etc/web/${name}`, `${text}\nkey @/etc/missing.pem`);
    put(file);
    expect(await referenced()).toEqual([]);
  });
});

describe('standby-check', () => {
  const failureOn = async (node: string, command: string, more: readonly string[] = []) =>
    (await check(node, `standby-check="${command}"`, more)).results[0]?.failure?.text;

  test('runs only where the resource is stopped, and keeps the output on its node', async () => {
    expect(await failureOn('n2', 'true')).toBeUndefined();
    expect(await failureOn('n2', 'echo a; echo b >&2; exit 3')).toBe(
      'exit status 3 (output: systole service logs web)',
    );
    const kept = at('run/standby-check-web.log');
    expect([readFileSync(kept, 'utf8'), statSync(kept).mode & 0o777]).toEqual(['b\na\n', 0o600]);
    expect(await failureOn('n1', 'false')).toBeUndefined();
  });

  test('also runs beside each instance of a hot standby, where its failure is a problem of another kind', async () => {
    const clone = [
      'primitive app ocf:heartbeat:Dummy meta standby-check=false',
      'clone all app meta hot-standby=true allow-duplicates=true',
    ];
    const n1 = await check('n1', 'priority=0', clone);
    // An earlier release would take `failure` as a reason to stop a rolling reboot.
    expect(n1.results).toEqual([
      { resource: 'app', primitives: ['app'], isRunning: true, restartFailure: 'exit status 1' },
    ]);
    expect(compareReports(new Map([['n1', n1]]), [], 0)).toMatchObject([{ kind: 'restart', node: 'n1' }]);
  });

  test('a command that hangs is killed', async () => {
    expect(await failureOn('n2', 'sleep 60')).toBe('timed out after 1 s');
  });

  test.each<readonly [boolean, ...string[]]>([
    [false, 'location never web -inf: n2'],
    [false, 'property symmetric-cluster=false'],
    [true, 'property symmetric-cluster=false', 'location also web 0: n2'],
    [false, 'primitive ip ocf:heartbeat:Dummy', 'colocation with inf: web ip', 'location never ip -inf: n2'],
    [false, 'primitive ip ocf:heartbeat:Dummy', 'group all ip web', 'location never all -inf: n2'],
    [true, 'location cli-ban-web-on-n2 web -inf: n2'],
  ])('is run (%s) on a node given: %s', async (isRun, ...statements) => {
    expect(await failureOn('n2', 'false', statements.map(String))).toBe(isRun ? 'exit status 1' : undefined);
  });

  test('the check of a group runs once, for all of its members', async () => {
    const group = ['primitive ip ocf:heartbeat:Dummy', 'group all ip web meta standby-check=false'];
    expect((await check('n2', 'priority=0', group)).results).toMatchObject([
      { resource: 'all', primitives: ['ip', 'web'] },
    ]);
  });
});

test('the output of a standby check has no secrets of the configuration', async () => {
  const database = 'primitive db ocf:heartbeat:Dummy params password=hunter22';
  await check('n2', 'standby-check="echo cannot log in with hunter22; false"', [database]);
  expect(readFileSync(at('run/standby-check-web.log'), 'utf8')).toMatch(/cannot log in with \*+\n$/);
});
