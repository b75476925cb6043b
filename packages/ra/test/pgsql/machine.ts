/**
 * Runs `ocf:systole:pgsql` on n1 without root or PostgreSQL, with a directory as its machine. The agent's files are copied with its
 * system paths moved there, and with `stand-ins.sh` in place of its tools. `contract/pgsql-*.test.ts` runs it on real servers.
 */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

const agents = join(import.meta.dirname, '../../agents');
const sourceOf = (path: string): string =>
  fs
    .readFileSync(join(agents, path), 'utf8')
    .replaceAll(/^\s*\. "\$\{0%\/\*\}\/(.*)"$/gmu, (_, file: string) => sourceOf(join('pgsql', file)));

const agent = [fs.readFileSync(join(import.meta.dirname, 'stand-ins.sh'), 'utf8'), '. ./state']
  .concat(
    sourceOf('pgsql/pgsql')
      .replaceAll('/proc/', './proc/')
      .replaceAll('disk_dir=/var/lib/pgsql/systole-$name', 'disk_dir=$PWD/markers')
      .replaceAll('[ -S ', '[ -e ')
      .replaceAll('corosync-quorumtool', 'corosync_quorumtool')
      .replaceAll('systole-copies', 'systole_copies'),
  )
  .join('\n');

const defaults = {
  /** A shell pattern for the calls that fail. */
  failing: 'nothing',
  failure: 'I/O error',
  cluster: 'up',
  members: 'n1 n2',
  peer_unclean: 'false',
  mounts: '',
  fstab: '',
  /** In KiB. */
  free: '1000000',
  /** Seconds that pass in each short sleep. */
  tick: '1',
  start_error: '',
  /** The time at which a slow shutdown ends. The clock begins at 1000 s. */
  exits_at: '',
  refusal: '',
  readiness: '0',
  /** The standby, as the primary sees it: PID, state, synchronous state, flushed position and time of its last reply. */
  stream: '103 streaming sync 0/1000400 1',
  third_stream: '- - - - -',
  slots: 'systole_standby',
  /** The end of the primary's WAL, while this standby is streaming. */
  sent_here: '-',
  removed_node: '',
  /** The replayed and the received position, and the activity. */
  replay: '16778240 16778240 idle',
  wal_end_here: '0/1000400',
  lost_here: '',
  /** The databases that the catalog lists. */
  database_oids: '5',
  source_timeline: '2',
  source_fork: '0/1000200',
  source_end: '0/1000800',
  source_kib: '100',
};

export type State = Partial<typeof defaults>;
export const segment = '000000010000000000000001';

export interface Outcome {
  readonly code: number | null;
  readonly stderr: string;
  /** One line for each call of a tool. */
  readonly calls: string;
}

export class Machine {
  readonly root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'systole-pgsql-')));
  nodeList = 'n1 n2';

  /** The server is stopped, and its WAL has commits at 0/1000100 and 0/1000300. */
  constructor(own: string, peer: string) {
    onTestFinished(() => fs.rmSync(this.root, { recursive: true }));
    for (const directory of ['data', 'primary']) {
      this.write(`${directory}/PG_VERSION`, '15\n');
      this.write(`${directory}/base/5/PG_VERSION`, '15\n');
      this.write(`${directory}/base/5/16384`, directory);
      this.write(
        `${directory}/global/pg_control`,
        "identifier=1 cluster_state='in production' last_checkpoint=0/1000028\n",
      );
      for (const empty of ['pg_tblspc', 'pg_wal/archive_status']) this.mkdir(`${directory}/${empty}`);
    }
    this.writeWal('0/1000028 CHECKPOINT', '0/1000100 COMMIT', '0/1000300 COMMIT');
    this.write('bin/pg_ctl', '');
    this.write('bin/postgres', '#!/bin/sh\ncase $2 in archive_mode) echo off ;; lc_messages) ;; *) echo 10 ;; esac\n');
    for (const file of ['daemon', 'run/pgsql-db/report-due', 'unsupported']) this.write(file, '');
    this.write('agent', agent);
    this.write('proc/uptime', '1000.00 0\n');
    this.write('proc/self/cgroup', '');
    this.link('markers/record', '1:0');
    this.setAttribute('n1', 'db-data-status', own);
    this.setAttribute('n2', 'db-data-status', peer);
    this.setAttribute('n2', 'master-db', '500');
    this.set(defaults);
  }

  path(path: string): string {
    return join(this.root, path);
  }

  mkdir(path: string): void {
    fs.mkdirSync(this.path(path), { recursive: true });
  }

  write(path: string, content: string | Uint8Array): void {
    this.mkdir(dirname(path));
    fs.writeFileSync(this.path(path), content, { mode: 0o755 });
  }

  link(path: string, target: string): void {
    this.mkdir(dirname(path));
    this.remove(path);
    fs.symlinkSync(target, this.path(path));
  }

  remove(path: string): void {
    fs.rmSync(this.path(path), { recursive: true, force: true });
  }

  move(from: string, to: string): void {
    this.remove(to);
    fs.renameSync(this.path(from), this.path(to));
  }

  copy(from: string, to: string): void {
    fs.cpSync(this.path(from), this.path(to), { recursive: true, verbatimSymlinks: true });
  }

  /** The contents of all files that match the pattern, or undefined if none does. */
  read(pattern: string): string | undefined {
    const files = fs.globSync(pattern, { cwd: this.root });
    return files.length === 0 ? undefined : files.map((file) => fs.readFileSync(this.path(file), 'utf8')).join();
  }

  writeWal(...records: readonly string[]): void {
    const header = new Uint8Array(new BigUint64Array([0n, 0x1_00_00_00n]).buffer);
    this.write(`data/pg_wal/${segment}`, Buffer.concat([header, Buffer.from(`\n${records.join('\n')}\n`)]));
  }

  setControl(assignment: string): void {
    fs.appendFileSync(this.path('data/global/pg_control'), `${assignment}\n`);
  }

  /** Gives the machine a running standby, without the cost of the start action. */
  withServer(): this {
    this.write('data/standby.signal', '');
    this.write('data/postmaster.pid', `100\n${this.path('data')}\n0\n5432\nsocket\n\n\nready\n`);
    this.link('proc/100/cwd', this.path('data'));
    const files = { comm: 'postgres', cmdline: 'postgres', stat: '100 (postgres) S 1', status: 'ctxt_switches: 1' };
    for (const [name, text] of Object.entries(files)) this.write(`proc/100/${name}`, `${text}\n`);
    this.write('run/pgsql-db/sync', '');
    this.write('run/pgsql-db/postgresql.conf', `synchronous_standby_names = '"n2"'\n`);
    return this;
  }

  addProcess(pid: number, title: string): void {
    this.copy('proc/100', `proc/${pid}`);
    this.write(`proc/${pid}/cmdline`, `postgres: 15/main: ${title}`);
  }

  set(state: State): void {
    const lines = Object.entries(state).map(([name, value]) => `${name}='${value}'\n`);
    fs.appendFileSync(this.path('state'), lines.join(''));
  }

  get seconds(): number {
    return Number.parseInt(this.read('proc/uptime') ?? '', 10) - 1000;
  }

  wait(seconds: number): void {
    this.write('proc/uptime', `${1000 + this.seconds + seconds}.00 0\n`);
  }

  attribute(node: string, name: string): string {
    return this.read(`attributes/${node}.${name}`)?.trim() ?? 'none';
  }

  setAttribute(node: string, name: string, value: string): void {
    this.write(`attributes/${node}.${name}`, `${value}\n`);
  }

  get report(): string {
    return this.attribute('n1', 'replication-db');
  }

  get settings(): string {
    return this.read('run/pgsql-db/postgresql.conf') ?? '';
  }

  act(action: string, more: Readonly<Record<string, string>> = {}): Outcome {
    const { root } = this;
    const parameters = {
      pgctl: `${root}/bin/pg_ctl`,
      pg_controldata: 'pg_controldata',
      pgdata: `${root}/data`,
      logfile: `${root}/log`,
      tmpdir: root,
      node_list: this.nodeList,
      master_ip: 'vip',
      CRM_meta_on_node: 'n1',
      CRM_meta_interval: '1000',
      ...more,
    };
    const env = {
      PATH: '/usr/bin:/bin',
      USER_ID: String(userInfo().uid),
      GROUP_ID: String(userInfo().gid),
      HA_RSCTMP: `${root}/run`,
      SYSTOLE_SOCKET: `${root}/daemon`,
      OCF_RESOURCE_INSTANCE: 'db',
      ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
    };
    this.write('calls', '');
    const { status, stderr } = spawnSync('sh', ['./agent', action], {
      cwd: root,
      env,
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(this.read('unsupported')).toBe('');
    expect(stderr).not.toMatch(/: not found|Illegal number|unexpected operator|arithmetic expression/u);
    return { code: status, stderr, calls: (this.read('calls') ?? '').replaceAll(`${root}/`, '') };
  }

  /** Runs a script with the agent's functions and variables, instead of an action. Returns its output. */
  evaluate(script: string): string {
    this.write(
      'agent',
      agent.replace(/^run "\$action".*$/mu, () => `{\n${script}\n} >output`),
    );
    this.act('monitor');
    this.write('agent', agent);
    return this.read('output')?.replaceAll(`${this.root}/`, '').trim() ?? '';
  }

  /** Runs actions that must succeed. */
  perform(...actions: readonly string[]): this {
    for (const action of actions) {
      const { code, stderr } = this.act(action);
      expect(code, `${action}: ${stderr}`).toBe(0);
    }
    return this;
  }
}

/** Matches calls that begin with these patterns, in this order. */
export const inOrder = (...patterns: readonly string[]): RegExp =>
  new RegExp(patterns.map((pattern) => `^${pattern}`).join('[^]*'), 'mu');
