/** The commands in `checks/bin`, and how the checker treats a command's outcome. The service fault table runs them on real servers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, statSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { type Finished, tryRun } from '../../../test/lab/command.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { checkNfs, isInGracePeriod } from '../checks/nfs.ts';
import type { HealthCheckJob } from '../src/health-check.ts';
import { checkExitCode } from '../src/index.ts';

let work = '';
let daemon: Server;
beforeEach(() => {
  work = mkdtempSync(join(tmpdir(), 'systole-checks-'));
  daemon = createServer().listen(join(work, 'socket'));
});
afterEach(() => {
  daemon.close();
  rmSync(work, { recursive: true, force: true });
});

/** Runs a check as the executor does. `programs` are scripts that replace the real ones. */
function check(
  target: string,
  programs: Readonly<Record<string, string>> = {},
  timeoutMs = 30_000,
  confirmsHang = false,
  more: Partial<HealthCheckJob> = {},
): Promise<Finished> {
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(work, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return tryRun([join(import.meta.dirname, '../drivers/health-check')], {
    input: JSON.stringify({
      target,
      timeoutMs,
      confirmsHang,
      waits: false,
      isPromoted: false,
      remainingMs: 60_000,
      monitor: [],
      ...more,
    }),
    environment: {
      PATH: `${work}:/usr/bin:/bin`,
      HA_RSCTMP: work,
      OCF_RESOURCE_INSTANCE: 'web:0',
      SYSTOLE_NODE: process.execPath,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      SYSTOLE_SOCKET: join(work, 'socket'),
      SYSTOLE_HUNG_FILE: join(work, 'hung'),
    },
  });
}

const slow = { timeout: 60_000 };

test('a self-healing service counts as hung only while its check gets no response', slow, async () => {
  const isHungAfter = (target: string, timeoutMs?: number, isSelfHealing = true): Promise<boolean> =>
    check(target, {}, timeoutMs, isSelfHealing).then(() => existsSync(join(work, 'hung')));
  expect([await isHungAfter('sleep 30', 100), await isHungAfter('false')]).toEqual([true, false]);
  expect([await isHungAfter('sleep 30', 100), await isHungAfter('true')]).toEqual([true, false]);
  expect(await isHungAfter('sleep 30', 100, false)).toBe(false);
});

test.for([
  ['echo degraded: the queue is long; exit 190', checkExitCode.degraded, 'the queue is long', ''],
  ['echo unavailable: no license; exit 190', checkExitCode.degraded, 'unavailable: no license', ''],
  ['echo 190 files are missing; exit 190', checkExitCode.failed, 'exit code 190', '190 files are missing\n'],
  ['echo degraded: the queue is long; exit 1', checkExitCode.failed, 'exit code 1', 'degraded: the queue is long\n'],
] as const)(
  'avoiding a recovery takes both the exit code and the prefix: %s',
  slow,
  async ([command, code, reason, output]) => {
    expect(await check(command)).toMatchObject({ code, stderr: `${output}ocf-exit-reason:${reason}\n` });
  },
);

test('the last line of a failing command is kept on its node until the check passes', slow, async () => {
  const kept = join(work, 'health-check-web.log');
  await check('echo login made-up-value; exit 1');
  expect([readFileSync(kept, 'utf8'), statSync(kept).mode & 0o777]).toEqual(['login made-up-value\n', 0o600]);
  await check('true');
  expect(existsSync(kept)).toBe(false);
});

test.for([
  ['while :; do :; done', 'sleep 1; exit 28', checkExitCode.busy],
  ['read -r _', 'sleep 1; exit 28', checkExitCode.failed],
] as const)(
  "a command's own timeout is excused only if the service works: %s",
  { ...slow, ...skipIf(needs('CAP_SYS_NICE').unmet) },
  async ([service, command, code]) => {
    const mark = 978;
    const slack = Number(readFileSync('/proc/self/timerslack_ns', 'utf8')) + mark;
    const child = spawn('sh', ['-c', `echo ${slack} >/proc/$$/timerslack_ns; echo; ${service}`]);
    onTestFinished(() => void child.kill());
    await once(child.stdout, 'data');
    expect((await check(command, {}, 30_000, false, { mark })).code).toBe(code);
  },
);

test.for([
  ['false', 'true', checkExitCode.restarting],
  ['false', 'false', checkExitCode.failed],
  ['true', 'true', 0],
] as const)('the check %s, with a restart query of %s, exits with %d', slow, async ([command, query, code]) => {
  expect((await check(command, {}, 30_000, false, { restartQuery: [query] })).code).toBe(code);
});

test('a full disk is named, and causes no recovery', slow, async () => {
  const df = (free: number): string => `echo header; echo disk 900000 ${900_000 - free} ${free} 50% /`;
  expect((await check('check-disk-space /tmp', { df: df(500_000) })).code).toBe(0);
  expect(await check('check-disk-space /tmp', { df: df(0) })).toMatchObject({
    code: checkExitCode.degraded,
    stderr: 'ocf-exit-reason:unavailable: the disk of /tmp is full\n',
  });
});

test.for([
  ['UpToDate/UpToDate', 'Connected', 'in-sync'],
  ['UpToDate/Inconsistent', 'SyncSource', 'in-sync'],
  ['UpToDate/UpToDate Inconsistent/UpToDate', 'Connected SyncTarget', 'catching-up: resynchronizing'],
  ['UpToDate/DUnknown', 'WFConnection', 'catching-up: DRBD is connecting'],
  ['UpToDate/DUnknown', 'StandAlone', 'broken: DRBD has stopped connecting'],
  ['Diskless/UpToDate', 'Connected', 'broken: DRBD has lost its local disk'],
])('DRBD with the disks %s and the connections %s is %s', slow, async ([disks, connections, state]) => {
  const drbdadm = `if [ $1 = dstate ]; then printf '%s\\n' ${disks}; else printf '%s\\n' ${connections}; fi`;
  expect((await check('check-drbd', { drbdadm, attrd_updater: `echo "$4" >${work}/report` })).code).toBe(0);
  expect(readFileSync(join(work, 'report'), 'utf8')).toMatch(new RegExp(`^${state}`, 'u'));
});

const primary = '<resource id="db" role="Promoted" failed="false">';

test.for([
  ['has outlived the connection', primary, primary, 0, true],
  ['does not acknowledge a change', primary, primary, 1, false],
  ['was lost meanwhile', primary, `<node name="n1" unclean="true"/> ${primary}`, 0, false],
  ['was demoted meanwhile', primary, primary.replace('Promoted', 'Unpromoted'), 0, false],
  ['has failed', primary.replace('false', 'true'), primary, 0, false],
  ['is that of another resource', primary.replace('db', 'db2'), primary, 0, false],
] as const)('a disconnected DRBD copy whose primary %s', slow, async ([, before, after, code, isOutdated]) => {
  const { code: result } = await check('OCF_RESOURCE_INSTANCE=db:0 check-drbd', {
    drbdadm: `case $1 in dstate) echo UpToDate/DUnknown;; cstate) echo WFConnection;; *) touch ${work}/$1;; esac`,
    crm_mon: `if [ -e ${work}/changed ]; then echo '${after}'; else echo '${before}'; fi`,
    cibadmin: `touch ${work}/changed; exit ${code}`,
    attrd_updater: ':',
  });
  expect([result, existsSync(join(work, 'outdate'))]).toEqual([0, isOutdated]);
});

const settings = (row: string): string => `echo 'settings|${row}'`;
/** The server's message is translated, and the login program prints this code. */
const refused = (code: string): string => `case $* in *-login.ts*) echo ${code};; *) echo FATAL: nein; exit 2;; esac`;
const rejection = refused('28000');
const refusal = 'echo Connection refused; exit 2';
const onlyAt = (options: string): string => `case $* in *'${options}'*) ;; *) ${refusal};; esac`;

test.for([
  ['only IPv4', settings('5432|0.0.0.0|f'), onlyAt('--host=127.0.0.1 --port=5432'), 0, 0],
  ['only IPv6, on another port', settings('5433|::|f'), onlyAt('--host=::1 --port=5433'), 0, 0],
  ['no loopback address', settings('5432|10.0.0.1|f'), refusal, 0, 0],
  ['a closed port', settings('5432|*|f'), refusal, 0, checkExitCode.failed],
  ['a rule that rejects only postgres', settings('5432|*|f'), rejection, 0, 0],
  ['a rule that rejects local logins', rejection, '', 0, 0],
  ['a password request over TCP', settings('5432|*|f'), 'echo fe_sendauth: no password supplied; exit 2', 0, 0],
  ['a rule that rejects all TCP clients', settings('5432|*|t'), rejection, 0, checkExitCode.failed],
  ['a failing query', refused('58P01'), '', 0, checkExitCode.failed],
  ['no free connection', refused('53300'), '', 0, checkExitCode.degraded],
  ['a password that has changed', refused('password'), '', 0, 0],
  ['no database postgres', refused('3D000'), '', 0, 0],
  ['a query that keeps failing', refused('accepted'), '', 0, checkExitCode.failed],
  ['no response', refused('28000'), '', 2, checkExitCode.failed],
  ['crash recovery', 'echo FATAL: starting up; exit 2', '', 1, checkExitCode.degraded],
] as const)('PostgreSQL with %s', slow, async ([, local, tcp, readiness, code]) => {
  const runuser = `case $* in *--host=* | *' 127.0.0.1 '*) ${tcp};; *) ${local};; esac`;
  expect((await check('check-postgresql', { runuser, pg_isready: `exit ${readiness}` })).code).toBe(code);
});

test.for([
  ['free connections', 'echo port=3306 limit=10 1; echo Threads_connected 10', 0],
  ['no free connection', 'echo port=3306 limit=10 1; echo Threads_connected 11', checkExitCode.degraded],
  ['none for root either', 'echo ERROR 1040; exit 1', checkExitCode.degraded],
  ['a failing query', 'echo ERROR 1932; exit 1', checkExitCode.failed],
  [
    "an application's user in .my.cnf",
    'case $* in *=root*) echo port=1 limit=9 Threads_connected 1;; *) echo ERROR 1142; exit 1;; esac',
    0,
  ],
  ['a table format in .my.cnf', 'printf "%s\\n" "| port=3306 limit=10 | 1 |" "| Threads_connected | 2 |" +---+', 0],
  ['a password for root', 'echo ERROR 1045; exit 1', 0],
] as const)('MariaDB with %s', slow, async ([, mariadb, code]) => {
  expect((await check('check-mariadb', { mariadb })).code).toBe(code);
});

/** `/srv` is mounted by the cluster, `/var/log` and `/mnt` at boot. */
const findmnt = `for path; do :; done
[ $1 != --fstab ] || case $path in /var/log | /mnt) exit 0;; *) exit 1;; esac
case $path in /srv*) echo xfs /srv;; /var/log*) echo ext4 /var/log;; /mnt*) echo nfs4 /mnt;; *) echo ext4 /;; esac`;

test.for([
  ['/srv/db', '/var/log', '/var/log'],
  ['/srv/db', '/usr', '/usr'],
  ['/srv/db', '/srv/log', undefined],
  ['/srv/db', '/mnt/log', undefined],
  ['/var/lib/db', '/var/log', undefined],
] as const)('a database in %s with a log in %s has the local files %s', slow, async ([data, log, local]) => {
  const programs = {
    findmnt,
    mariadb: `echo port=1 limit=9 Threads_connected 1; echo 'path=${data};'; echo 'path=${log}; path=${log}; path=./; NULL'`,
    runuser: `${settings('5432|10.0.0.1|f')}; echo 'path|${data}'; echo 'path|${log}'`,
  };
  for (const target of ['check-mariadb', 'check-postgresql'])
    expect(await check(target, programs)).toMatchObject(
      local === undefined
        ? { code: 0 }
        : { code: checkExitCode.degraded, stderr: expect.stringContaining(`: ${local};`) },
    );
});

test.for([
  ['E', 'SFATAL\0C53300\0Mtut mir leid\0\0', '53300'],
  ['R', '\0\0\0\nSCRAM-SHA-256\0\0', 'password'],
  ['Z', 'I', 'accepted'],
  ['N', 'C01000\0\0', 'closed'],
] as const)("PostgreSQL's message %s %j means %s", async ([type, body, result]) => {
  const header = Buffer.from(`${type}\0\0\0${String.fromCodePoint(body.length + 4)}`);
  const server = createServer((socket) => socket.once('data', () => socket.end(`${header.toString()}${body}`)));
  await once(server.listen(join(work, '.s.PGSQL.7')), 'listening');
  onTestFinished(() => void server.close());
  const program = join(import.meta.dirname, '../checks/postgresql-login.ts');
  expect((await tryRun([process.execPath, program, work, '7'])).stdout).toBe(`${result}\n`);
});

/** Replies to every request with this status, or never. */
async function nfsServer(status?: number) {
  const reply = Buffer.from(`8000001c 00000001 00000001 ${'00000000'.repeat(5)}`.replaceAll(' ', ''), 'hex');
  reply.writeUInt32BE(status ?? 0, reply.length - 4);
  const server = createServer((socket) => socket.once('data', () => status === undefined || socket.end(reply)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

test.each([
  [0, '/data', 'answers'],
  [2, '/data', 'NFS cannot read /data: no such directory'],
  [2, undefined, 'answers'],
  [5, undefined, 'NFS cannot read /: I/O error'],
])('the NFS status %d for the path %s means "%s"', async (status, path, reason) => {
  expect((await checkNfs(await nfsServer(status), path)).reason).toBe(reason);
});

const [readOnly, grace] = [30, 10_013];

test.each([
  [{ threads: '8', v4_end_grace: 'N' }, 0, true],
  [{ threads: '8', v4_end_grace: 'Y' }, grace, false],
  [{ threads: '0', v4_end_grace: 'N' }, 0, false],
  [{ threads: '0' }, grace, true],
  [{}, grace, true],
  [{}, readOnly, false],
  [{}, undefined, false],
])("with the kernel's files %j and the status %s, NFS is in its grace period: %s", async (files, status, expected) => {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(work, name), `${text}\n`);
  expect(await isInGracePeriod(await nfsServer(status), '/data', work)).toBe(expected);
});
